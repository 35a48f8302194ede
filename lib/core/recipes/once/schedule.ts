/** When something is due. Instants are ms since 1970, and the same in every process. */
export interface Schedule {
  /** The newest instant that is not later than `at`. */
  lastDue(at: number): number | undefined;
  /** The first one that is later than `after`. */
  nextDue(after: number): number | undefined;
}

/** Every `ms` milliseconds, counted from 1970. */
export function every(ms: number): Schedule {
  const lastDue = (at: number): number => Math.floor(at / ms) * ms;
  return { lastDue, nextDue: (after) => lastDue(after) + ms };
}
