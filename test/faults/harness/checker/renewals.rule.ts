import type { HistoryEvent, BackendEvent } from '../history/event.js';
import type { Rule, Violation } from './rule.js';

/**
 * A released, lost or expired hold is never renewed. That would keep the key for an owner that no longer uses it, or
 * revive a lease that had ended. A process can be paused between deciding to renew and sending the request, so the rule
 * checks the time of the decision.
 */
export class RenewalsRule implements Rule {
  readonly #safeUntil = new Map<string, number>();
  /** Why each hold has ended, by owner. */
  readonly #endReasons = new Map<string, string>();
  readonly #violations: Violation[] = [];

  observe(event: HistoryEvent): void {
    if (event.op !== 'backend') return;
    const { request, phase, owner, safeUntil } = event;
    if (safeUntil !== undefined) this.#safeUntil.set(owner, Math.max(safeUntil, this.#safeUntil.get(owner) ?? 0));
    if (request === 'renew') this.#checkRenewal(event);
    else if (request !== 'grant' && phase === 'invoke') this.#endReasons.set(owner, 'it was released');
  }

  violations(): Violation[] {
    return this.#violations;
  }

  #checkRenewal({ phase, key, owner, decidedAt = 0 }: BackendEvent): void {
    if (phase === 'no') this.#endReasons.set(owner, 'the backend had rejected a renewal');
    if (phase !== 'invoke') return;
    const isLate = decidedAt > (this.#safeUntil.get(owner) ?? Infinity);
    const reason = isLate ? 'its lease had ended' : this.#endReasons.get(owner);
    if (reason) this.#violations.push({ rule: 'renewals', description: `${key} was renewed after ${reason}` });
  }
}
