/** Buyers per second. The result is the highest rate that the shop sustains. */
export const RATES = [400, 200, 100];
export const OVERLOAD = 5;

export const BUSY = 'machine busy %';
const SATURATED_PERCENT = 90;

/** @param getMetric returns a result of the rate's normal case */
export function isSustained(getMetric: (name: string) => number): boolean {
  return getMetric(BUSY) < SATURATED_PERCENT && getMetric('status 503') === 0;
}

/** Returns the names of the cases that belong to one rate. */
export function getCaseNames(rate: number): Record<'normal' | 'overload', string> {
  return { normal: `${rate}/s`, overload: `${OVERLOAD} × ${rate}/s` };
}
