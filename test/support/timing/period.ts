/** A span of time on the clock of {@link now}. */
export interface Period {
  readonly from: number;
  readonly until: number;
}

/** The monotonic clock that all processes and threads of a machine share, in ms. */
export function now(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

export function periodSince(from: number): Period {
  return { from, until: now() };
}
