/**
 * The interval of the jobs' `@Cron` expression. It exceeds a lease plus a run, so a takeover can finish before the next
 * tick.
 */
export const PERIOD_MS = 4_000;

/** Returns the tick that is closest to the local clock, which is the tick whose timer has just fired. */
export function getNearestTick(): Date {
  return new Date(Math.round(Date.now() / PERIOD_MS) * PERIOD_MS);
}
