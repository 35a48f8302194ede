/** One hold of the lock, as the protected resource sees it. */
export interface ObservedHold {
  readonly slot: number;
  /** When the library said that the lock is held, in ascending order. The holder accessed the counter each time. */
  readonly checks: number[];
  /** Set when the work ends: whether it ended because the library reported a loss. */
  wasTold?: boolean;
}

/** Whether a holder was still assured of its lock after a later holder had begun to work. */
export function hasOverlap(holds: readonly ObservedHold[]): boolean {
  const spans = holds
    .filter(({ checks }) => checks.length > 0)
    .map(({ checks }) => ({ from: checks[0]!, until: checks.at(-1)! }))
    .sort((a, b) => a.from - b.from);
  return spans.some(({ from }, i) => i > 0 && from < spans[i - 1]!.until);
}

/** Returns the longest time between `from` and `until` in which no holder accessed the counter. */
export function longestStandstill(holds: readonly ObservedHold[], from: number, until: number): number {
  const checks = holds.flatMap((hold) => hold.checks).filter((at) => at > from && at < until);
  const times = [from, ...checks.sort((a, b) => a - b), until];
  return Math.max(...times.slice(1).map((at, i) => at - times[i]!));
}
