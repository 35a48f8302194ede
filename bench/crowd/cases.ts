/** Buyers per second. The result is the highest rate that does not saturate the machine. */
export const RATES = [400, 200, 100];
export const OVERLOAD = 5;

/** Returns the names of the cases that belong to one rate. */
export function getCaseNames(rate: number): Record<'normal' | 'overload', string> {
  return { normal: `${rate}/s`, overload: `${OVERLOAD} × ${rate}/s` };
}
