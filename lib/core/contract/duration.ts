import ms from 'ms';
import { LockOptionsError } from './errors.js';

// The type from `ms` is not used because it accepts strings without a unit, and every user would have to install it.
type Unit =
  | ('ms' | 'millisecond' | 'milliseconds')
  | ('s' | 'sec' | 'secs' | 'second' | 'seconds')
  | ('m' | 'min' | 'mins' | 'minute' | 'minutes')
  | ('h' | 'hr' | 'hrs' | 'hour' | 'hours')
  | ('d' | 'day' | 'days');

/**
 * A number of milliseconds, or a string with a unit in the format of the `ms` package: `'250ms'`, `'2s'`, `'1 minute'`.
 */
export type Duration = number | `${number}${Unit}` | `${number} ${Unit}`;

/** A duration from configuration, typed as a plain `string`. It is validated at run time. */
export type ConfiguredDuration = number | string;

/** The allowed range of a duration, in ms. Both limits are inclusive. */
export interface DurationBounds {
  /** The shortest allowed duration. Default: 0. */
  readonly min?: number;
  /** The longest allowed duration. Default: unlimited. */
  readonly max?: number;
}

const UNIT_PATTERN = /[a-z]/i;

/**
 * Parses a duration and checks its range.
 *
 * @param option the option name to use in error messages
 * @returns the duration in ms
 * @throws LockOptionsError if the value is not a duration, is a string without a unit, or is out of range
 */
export function parseDuration(option: string, value: unknown, bounds: DurationBounds = {}): number {
  const parsed = typeof value === 'string' ? parseText(option, value) : value;
  if (typeof parsed !== 'number' || !Number.isFinite(parsed)) {
    throw new LockOptionsError(
      option,
      `must be a number of milliseconds or a string with a unit such as '2s', got ${formatValue(value)}.`,
    );
  }
  const { min = 0, max = Number.MAX_SAFE_INTEGER } = bounds;
  if (parsed < min || parsed > max) {
    const range =
      parsed < min && bounds.max === undefined ? `at least ${ms(min)}` : `between ${ms(min)} and ${ms(max)}`;
    const hint = typeof value === 'number' && value > 0 && value < min ? explainMilliseconds(value, min, max) : '';
    throw new LockOptionsError(option, `must be ${range}, got ${formatValue(value)}.${hint}`);
  }
  return parsed;
}

/** A number that is too small was probably meant as seconds. Suggests the string form only if it would be accepted. */
function explainMilliseconds(value: number, min: number, max: number): string {
  const text = String(value);
  const explanation = ` A number is in milliseconds, so ${text} means ${text} ms.`;
  const asSeconds = ms(`${text}s` as ms.StringValue);
  return asSeconds >= min && asSeconds <= max ? `${explanation} For seconds, write '${text}s'.` : explanation;
}

function parseText(option: string, text: string): number | undefined {
  if (text.length > 100)
    throw new LockOptionsError(option, 'is not a valid duration: it has more than 100 characters.');
  if (!UNIT_PATTERN.test(text)) {
    // '10' could mean 10 ms or 10 s.
    throw new LockOptionsError(option, `needs a unit, got ${formatValue(text)}. Write '${text}ms' or '${text}s'.`);
  }
  return ms(text as ms.StringValue);
}

function formatValue(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value === 'number' || typeof value === 'bigint' || value == null) return String(value);
  return `a value of type ${typeof value}`;
}
