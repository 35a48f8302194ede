/** A shared holder of a key. `permits` is the limit that it asked for, and `Infinity` for a reader. */
export interface SharedHolder {
  readonly endsAt: number;
  readonly permits: number;
}

/** How many may hold the key if a caller that asks for `permits` joins: the smallest limit wins. */
export function permitLimit(holders: readonly SharedHolder[], permits: number): number {
  return Math.min(permits, ...holders.map((holder) => holder.permits));
}

/** When enough of the live holders have expired to admit a caller that asks for `permits`; `now` if there is room already. */
export function nextPermitAt(holders: readonly SharedHolder[], permits: number, now: number): number {
  const excess = holders.length + 1 - permitLimit(holders, permits);
  return excess <= 0 ? now : (holders.map(({ endsAt }) => endsAt).sort((a, b) => a - b)[excess - 1] ?? now);
}
