/*
 * An environment variable or a secret is text, whatever the type argument of `ConfigService.get<boolean>()` says, and often
 * ends with a line break. These functions convert a text that has only one meaning. They return any other value unchanged,
 * for the option's own check.
 */

const BOOLEANS = new Map([
  ['true', true],
  ['1', true],
  ['false', false],
  ['0', false],
]);

export function convertBooleanText(value: unknown): unknown {
  if (typeof value !== 'string') return value;
  return BOOLEANS.get(value.trim().toLowerCase()) ?? value;
}

/** A text with a separator stays unchanged, because '1.000' can mean 1 or 1,000. */
export function convertCountText(value: unknown): unknown {
  return typeof value === 'string' && /^\d+$/.test(value.trim()) ? Number(value) : value;
}

/** For an option that is `false` or a setting. The text '0' does not count, because it can be that setting. */
export function isTurnedOff(value: unknown): boolean {
  return value === false || (typeof value === 'string' && value.trim().toLowerCase() === 'false');
}
