import type { Clock } from '../../../lib/core/time/clock.js';

/** The result of a run: the violated invariants, and how often each outcome occurred. */
export class RunReport {
  readonly violations: string[] = [];
  readonly counts = new Map<string, number>();

  constructor(private readonly clock: Clock) {}

  addViolation(violation: string): void {
    this.violations.push(`${violation}, at ${this.clock.mono().toFixed(1)} ms`);
  }

  count(outcome: string): void {
    this.counts.set(outcome, (this.counts.get(outcome) ?? 0) + 1);
  }

  /** Throws an error that lists the first ten distinct violations, if there are any. */
  assertNoViolations(): void {
    if (this.violations.length > 0) throw new Error([...new Set(this.violations)].slice(0, 10).join('\n'));
  }
}
