/*
 * Reads a cron expression when there is no `CronJob` that has already parsed it: for a `@Cron` method that is not
 * mounted, and for `LockService.scheduleJob`. The `cron` package may not be installed in those cases. A differential test
 * checks that both accept the same expressions and read them in the same way.
 */

import { LockOptionsError } from '../../core/contract/errors.js';
import { type CronFieldName, type CronFields, createCronFields } from './cron.fields.js';

const PRESETS = new Map([
  ['@secondly', '* * * * * *'],
  ['@minutely', '* * * * *'],
  ['@hourly', '0 * * * *'],
  ['@daily', '0 0 * * *'],
  ['@weekdays', '0 0 * * mon-fri'],
  ['@weekends', '0 0 * * sat,sun'],
  ['@weekly', '0 0 * * sun'],
  ['@monthly', '0 0 1 * *'],
  ['@yearly', '0 0 1 jan *'],
]);
const MONTHS = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];
const WEEKDAYS = ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat'];
const LIMITS: Readonly<Record<CronFieldName, readonly [min: number, max: number]>> = {
  second: [0, 59],
  minute: [0, 59],
  hour: [0, 23],
  dayOfMonth: [1, 31],
  month: [1, 12],
  // Both 0 and 7 mean Sunday.
  dayOfWeek: [0, 7],
};

/** @throws LockOptionsError if the expression is invalid */
export function parseCronExpression(expression: string): CronFields {
  const texts = splitFields(expression);

  const fail = (problem: string): never => {
    throw new LockOptionsError('cron', `is not a valid cron expression: ${JSON.stringify(expression)} ${problem}.`);
  };

  if (texts.length !== 6) fail('must have five or six fields');
  return createCronFields((name, index) =>
    String(texts[index])
      .split(',')
      .flatMap((range) => parseRange(range, name) ?? fail(`has an invalid ${name} field`)),
  );
}

/** Whether the expression lists its times of day, instead of using `*` or a step for the second, minute or hour. */
export function listsTimesOfDay(expression: string): boolean {
  return !/[*/]/.test(splitFields(expression).slice(0, 3).join(''));
}

/** Expands a preset, and adds the optional field for the second. */
function splitFields(expression: string): string[] {
  const text = expression.trim().toLowerCase();
  const fields = (PRESETS.get(text) ?? text).split(/\s+/);
  return fields.length === 5 ? ['0', ...fields] : fields;
}

/** Parses `*`, `5` or `1-5`, each with an optional step. Returns `undefined` if the range is invalid. */
function parseRange(range: string, name: CronFieldName): number[] | undefined {
  const [min, max] = LIMITS[name];
  const numeric = range.replaceAll(/[a-z]{3}/g, replaceName).replace(/^\*/, `${String(min)}-${String(max)}`);
  const [, firstText, lastText, stepText] = /^(\d+)(?:-(\d+))?(?:\/(\d+))?$/.exec(numeric) ?? [];
  const first = Number(firstText);
  const last = Number(lastText ?? (stepText === undefined ? first : max));
  const step = Number(stepText ?? 1);
  if (!(min <= first && first <= last && last <= max && step > 0)) return undefined;
  const values = Array.from({ length: Math.floor((last - first) / step) + 1 }, (_, index) => first + index * step);
  return name === 'dayOfWeek' ? values.map((day) => day % 7) : values;
}

function replaceName(name: string): string {
  if (MONTHS.includes(name)) return String(MONTHS.indexOf(name) + 1);
  return WEEKDAYS.includes(name) ? String(WEEKDAYS.indexOf(name)) : name;
}
