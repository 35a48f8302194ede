import { LockBackendError } from '../../contract/errors.js';

/** How a run has ended: as it should, with an error, or never, because each process that tried has died. */
export type RunOutcome = 'done' | 'failed' | 'givenUp';

/** A run that has begun. All times are ms since 1970 by the store's clock. */
export interface StartedRun {
  /** Of this attempt. */
  readonly id: string;
  /** When it was due; a run without a schedule has none. */
  readonly tick?: number;
  readonly since: number;
  /** How many attempts have begun and not ended, this one included. */
  readonly attempt: number;
}

export interface EndedRun {
  readonly tick?: number;
  readonly since: number;
  readonly ended: number;
  readonly outcome: RunOutcome;
}

/** What the store keeps about the runs of one key. */
export interface JobRecord {
  /** Everything that was due until then is settled. Without a schedule: when the work was done. */
  readonly settled?: number;
  /** Under way; or its process has died, or was shut down. */
  readonly run?: StartedRun;
  readonly last?: EndedRun;
  /** The next instant of the schedule. */
  readonly next?: number;
}

const TIMES = new Set(['settled', 'tick', 'since', 'ended', 'next']);

/** As text, which people can read too. */
export function serializeJobRecord(mark: JobRecord): string {
  return JSON.stringify(mark, (name, value: unknown) =>
    TIMES.has(name) && typeof value === 'number' ? new Date(value).toISOString() : value,
  );
}

/**
 * What later versions may have added is left out.
 *
 * @throws LockBackendError for a text that no version has written
 */
export function parseJobRecord(key: string, text: string | undefined): JobRecord {
  if (text === undefined) return {};
  try {
    const mark: unknown = JSON.parse(text, (name, value: unknown) => (TIMES.has(name) ? timeOf(value) : value));
    if (isMark(mark)) return mark;
  } catch {
    // Told below, without the text.
  }
  const message = 'The mark of this key cannot be read. Delete it in the store; then its last run counts as not done.';
  throw new LockBackendError(message, { key, outcome: 'not-applied' });
}

function timeOf(value: unknown): number {
  const ms = typeof value === 'string' ? Date.parse(value) : NaN;
  if (Number.isNaN(ms)) throw new TypeError('no time');
  return ms;
}

function isMark(value: unknown): value is JobRecord {
  if (!isRecord(value)) return false;
  const { run, last } = value;
  const isRun = run === undefined || (isRecord(run) && typeof run['id'] === 'string' && isCount(run['attempt']));
  const isLast = last === undefined || (isRecord(last) && typeof last['outcome'] === 'string');
  return isRun && isLast && [run, last].every((part) => !isRecord(part) || typeof part['since'] === 'number');
}

function isCount(value: unknown): boolean {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
