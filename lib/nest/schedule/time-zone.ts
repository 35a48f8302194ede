import { LockOptionsError } from '../../core/contract/errors.js';
import { MINUTE_MS, SECOND_MS } from './cron.fields.js';

/** Returns how far a time zone is ahead of UTC at the given time, in ms. */
export type OffsetAt = (at: number) => number;

/** The time zone of a cron expression. The default is the machine's time zone. */
export interface CronZone {
  /** A name such as `Europe/Berlin`, or a fixed offset such as `UTC+3`. */
  readonly timeZone?: string | undefined;
  /** A fixed offset from UTC in minutes, instead of `timeZone`. */
  readonly utcOffset?: number | undefined;
}

/** A change of a time zone's offset, such as the start or end of daylight saving time. */
export interface OffsetChange {
  /** The first second with the new offset. */
  readonly at: number;
  /** How far the zone is ahead of UTC until then, in ms. */
  readonly oldOffset: number;
  /** How far the zone is ahead of UTC from then on, in ms. */
  readonly newOffset: number;
}

/** The names that `cron` accepts for the machine's time zone. */
const MACHINE_ZONE = /^(?:local|system|default|)$/i;
const FIXED_OFFSET = /^(?:utc|gmt)(?:([+-])(\d{1,2})(?::(\d\d))?(?::\d\d)?)?$/i;

export function isMachineZone({ timeZone, utcOffset }: CronZone): boolean {
  return (
    utcOffset == null && (timeZone == null || (typeof timeZone === 'string' && MACHINE_ZONE.test(timeZone.trim())))
  );
}

/** @throws LockOptionsError if the time zone or offset is invalid */
export function parseZone({ timeZone: given, utcOffset }: CronZone): OffsetAt {
  const timeZone = typeof given === 'string' ? given.trim() : given;

  if (utcOffset != null) {
    const offset = Math.round(utcOffset) * MINUTE_MS;
    if (timeZone == null && Number.isFinite(offset)) return () => offset;
    throw new LockOptionsError('utcOffset', 'must be a number of minutes, and cannot be combined with `timeZone`.');
  }

  if (timeZone == null || MACHINE_ZONE.test(timeZone)) return (at) => -new Date(at).getTimezoneOffset() * MINUTE_MS;
  // `GMT+3` is not accepted, because the zone `Etc/GMT+3` has the opposite sign.
  if (/^utc/i.test(timeZone) && FIXED_OFFSET.test(timeZone)) return () => parseOffset(timeZone);
  const format = createOffsetFormat(timeZone);
  return (at) => parseOffset(String(format.formatToParts(at).find(({ type }) => type === 'timeZoneName')?.value));
}

function createOffsetFormat(timeZone: string): Intl.DateTimeFormat {
  try {
    return new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  } catch (cause) {
    const message = `is unknown: ${JSON.stringify(timeZone)}. Use a name such as 'Europe/Berlin', or an offset such as 'UTC+3'.`;
    throw new LockOptionsError('timeZone', message, { cause });
  }
}

function parseOffset(text: string): number {
  const [, sign, hours = 0, minutes = 0] = FIXED_OFFSET.exec(text) ?? [];
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * MINUTE_MS;
}

/** Finds the change after `from` and up to `to`. Both are whole seconds, with at most one change between them. */
export function findOffsetChange(offsetAt: OffsetAt, from: number, to: number): OffsetChange | undefined {
  const [oldOffset, newOffset] = [offsetAt(from), offsetAt(to)];
  if (oldOffset === newOffset) return undefined;
  let [low, high] = [from, to];
  while (high - low > SECOND_MS) {
    const middle = low + Math.floor((high - low) / 2 / SECOND_MS) * SECOND_MS;
    if (offsetAt(middle) === oldOffset) low = middle;
    else high = middle;
  }

  return { at: high, oldOffset, newOffset };
}
