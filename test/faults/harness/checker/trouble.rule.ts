import type { HistoryEvent } from '../history/event.js';
import type { Rule, Violation } from './rule.js';

/** (f) No rejection that nobody handles, no exception out of nowhere, no warning of leaks or of timers that overflow. */
export class TroubleRule implements Rule {
  readonly #violations: Violation[] = [];

  see(event: HistoryEvent): void {
    if (event.op === 'trouble') this.#violations.push({ rule: 'trouble', what: `${event.process}: ${event.what}` });
  }

  violations(): Violation[] {
    return this.#violations;
  }
}
