import type { Clock } from '../../../lib/core/util/clock.js';

/** What a run has shown: rules that were broken, and how often what happened. */
export class Verdicts {
  readonly broken: string[] = [];
  readonly counts = new Map<string, number>();

  constructor(private readonly clock: Clock) {}

  break(rule: string): void {
    this.broken.push(`${rule}, at ${this.clock.mono().toFixed(1)} ms`);
  }

  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  /** @throws Error that names every rule that was broken */
  assertKept(): void {
    if (this.broken.length > 0) throw new Error([...new Set(this.broken)].slice(0, 10).join('\n'));
  }
}
