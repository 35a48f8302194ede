import type { HistoryEvent } from '../history/event.js';
import type { Rule, Violation } from './rule.js';

/**
 * Reports unhandled rejections, uncaught exceptions, process warnings (such as listener leaks) and failed scenario
 * checks.
 */
export class UnexpectedRule implements Rule {
  readonly #violations: Violation[] = [];

  observe(event: HistoryEvent): void {
    if (event.op === 'unexpected')
      this.#violations.push({ rule: 'unexpected', description: `${event.process}: ${event.description}` });
  }

  violations(): Violation[] {
    return this.#violations;
  }
}
