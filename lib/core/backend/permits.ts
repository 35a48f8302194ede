/* The arithmetic of a semaphore, for the SQL and memory backends. */

/** A shared holder of a key. `permits` is the limit that it requested, or `Infinity` for a reader. */
export interface SharedHolder {
  readonly endsAt: number;
  readonly permits: number;
}

/**
 * The permit limit that applies if a caller that requests `permits` joins the holders: the smallest of all their
 * limits.
 */
export function permitLimit(holders: readonly SharedHolder[], permits: number): number {
  return Math.min(permits, ...holders.map((holder) => holder.permits));
}

/**
 * The time at which enough holders will have expired to admit a caller that requests `permits`; `now` if a permit is
 * free.
 */
export function nextPermitAt(holders: readonly SharedHolder[], permits: number, now: number): number {
  const excess = holders.length + 1 - permitLimit(holders, permits);
  return excess <= 0 ? now : (holders.map(({ endsAt }) => endsAt).sort((a, b) => a - b)[excess - 1] ?? now);
}
