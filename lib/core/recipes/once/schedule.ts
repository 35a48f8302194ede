/**
 * Defines the ticks of a job: the times at which it is due, in ms since the Unix epoch. Every process must compute the
 * same ticks.
 */
export interface Schedule {
  /** Returns the latest tick at or before `at`, or `undefined` if there is none. */
  lastDue(at: number): number | undefined;
  /** Returns the first tick after `after`, or `undefined` if there is none. */
  nextDue(after: number): number | undefined;
}

/** Creates a schedule with a tick every `ms` milliseconds, aligned to the Unix epoch. */
export function every(ms: number): Schedule {
  const lastDue = (at: number): number => Math.floor(at / ms) * ms;
  return { lastDue, nextDue: (after) => lastDue(after) + ms };
}
