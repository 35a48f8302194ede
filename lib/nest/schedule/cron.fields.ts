// The parsed form of a cron expression, and the search for a time that matches it. Time zones and daylight saving are
// handled in `cron.schedule.ts`.

/** The values that each field of a cron expression allows. Months start at 1, and Sunday is 0. */
export type CronFields = Readonly<Record<CronFieldName, ReadonlySet<number>>>;

export const CRON_FIELD_NAMES = ['second', 'minute', 'hour', 'dayOfMonth', 'month', 'dayOfWeek'] as const;
export type CronFieldName = (typeof CRON_FIELD_NAMES)[number];

export const SECOND_MS = 1_000;
export const MINUTE_MS = 60_000;
export const HOUR_MS = 3_600_000;
export const DAY_MS = 86_400_000;
/** The longest time between two matches: 29 February can be eight years away. */
export const MAX_SEARCH_MS = 8 * 366 * DAY_MS;

/** Builds the fields by calling `getValues` for each one. */
export function createCronFields(getValues: (name: CronFieldName, index: number) => Iterable<number>): CronFields {
  const entries = CRON_FIELD_NAMES.map((name, index) => [name, new Set(getValues(name, index))] as const);
  return Object.fromEntries<ReadonlySet<number>>(entries) as CronFields;
}

/**
 * Returns the first local time at or after `from` that matches the fields. A local time is a date and time of day,
 * encoded as if it were in UTC. `from` must be a whole second.
 */
export function findMatch(fields: CronFields, from: number): number | undefined {
  for (let time = from; time <= from + MAX_SEARCH_MS;) {
    const unitMs = findMismatch(fields, new Date(time));
    if (unitMs === undefined) return time;
    time = (Math.floor(time / unitMs) + 1) * unitMs;
  }

  return undefined;
}

/** Returns the length of the largest unit that does not match, or `undefined` if the time matches. */
function findMismatch(fields: CronFields, time: Date): number | undefined {
  if (!fields.month.has(time.getUTCMonth() + 1) || !matchesDay(fields, time)) return DAY_MS;
  if (!fields.hour.has(time.getUTCHours())) return HOUR_MS;
  if (!fields.minute.has(time.getUTCMinutes())) return MINUTE_MS;
  return fields.second.has(time.getUTCSeconds()) ? undefined : SECOND_MS;
}

/** If both day fields exclude some days, a day only needs to match one of them. */
function matchesDay({ dayOfMonth, dayOfWeek }: CronFields, time: Date): boolean {
  const matchesDate = dayOfMonth.has(time.getUTCDate());
  const matchesWeekday = dayOfWeek.has(time.getUTCDay());
  return dayOfMonth.size < 31 && dayOfWeek.size < 7 ? matchesDate || matchesWeekday : matchesDate && matchesWeekday;
}
