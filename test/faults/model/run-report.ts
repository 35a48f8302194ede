import type { Clock } from '../../../lib/core/util/clock.js';

/** The result of a run: the violated invariants, and how often each outcome occurred. */
export class Verdicts {
  readonly broken: string[] = [];
  readonly counts = new Map<string, number>();

  constructor(private readonly clock: Clock) {}

  break(violation: string): void {
    this.broken.push(`${violation}, at ${this.clock.mono().toFixed(1)} ms`);
  }

  count(outcome: string): void {
    this.counts.set(outcome, (this.counts.get(outcome) ?? 0) + 1);
  }

  /** Throws an error that lists the first ten distinct violations, if there are any. */
  assertKept(): void {
    if (this.broken.length > 0) throw new Error([...new Set(this.broken)].slice(0, 10).join('\n'));
  }
}
