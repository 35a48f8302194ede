import type { HistoryEvent } from '../history/event.js';
import type { Rule, Violation } from './rule.js';

/** Only the grant that `revoke()` named is revoked, however late the command arrives. */
export class RevokeRule implements Rule {
  readonly #namedGrants = new Set<string>();
  readonly #violations: Violation[] = [];

  observe(event: HistoryEvent): void {
    if (event.op === 'revoke') this.#namedGrants.add(`${event.key} ${event.token}`);
    if (event.op !== 'revoked' || this.#namedGrants.has(`${event.key} ${event.token}`)) return;
    this.#violations.push({ rule: 'revoke', description: `${event.call} was revoked, but no call named its token` });
  }

  violations(): Violation[] {
    return this.#violations;
  }
}
