const ISO_TIME = /\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z/g;
/** The last group of a UUID has 12 digits, so it never matches. */
const LONG_NUMBER = /\b\d{13,16}\b/g;

/** The units per ms of the numbers that come from a clock: times, the tokens of ticks, and fencing tokens. */
const SCALES = [1, 2, 1_000];
const YEAR_MS = 365 * 24 * 60 * 60 * 1_000;

/**
 * Moves all times in a text, and all tokens that are derived from a time, by the distance between `from` and `to`. A
 * number counts as a time if it is within a year of `from` on one of the scales.
 */
export function shiftTimes(text: string, from: number, to: number): string {
  const shiftMs = to - from;

  const shiftNumber = (digits: string): string => {
    const scale = SCALES.find((each) => Math.abs(Number(digits) / each - from) < YEAR_MS);
    return scale === undefined ? digits : String(BigInt(digits) + BigInt(shiftMs) * BigInt(scale));
  };

  return text
    .replaceAll(LONG_NUMBER, shiftNumber)
    .replaceAll(ISO_TIME, (time) => new Date(Date.parse(time) + shiftMs).toISOString());
}
