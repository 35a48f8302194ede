import { LockOptionsError } from '../../../contract/errors.js';

/**
 * Defines the ticks of a job: the times at which it is due, in ms since the Unix epoch. Every process must compute the
 * same ticks.
 */
export interface Schedule {
  /** Returns the latest tick at or before `at`, or `undefined` if there is none. */
  lastDue(at: number): number | undefined;
  /** Returns the first tick after `after`, or `undefined` if there is none. */
  nextDue(after: number): number | undefined;
  /** Returns how far the schedule's time zone is ahead of UTC at the given time, in ms. Default: 0. */
  offsetAt?(at: number): number;
  /** @internal The period of a schedule from {@link every}. */
  readonly intervalMs?: number;
  /** @internal Whether the timer of an interval fires at its ticks, and not up to one period later. */
  readonly hasAlignedTimer?: boolean;
  /** @internal Set if the ticks depend on this machine's time zone. */
  readonly machineZone?: MachineZone | undefined;
}

/** The time zone of this machine, as it applies to one schedule. */
export interface MachineZone {
  readonly name: string;
  /** How far the zone is ahead of UTC in January and July, in ms, for a process that does not know its name. */
  readonly offsets: readonly number[];
  hasSameTicksIn(name: string, offsets: readonly number[]): boolean;
  /** Returns how far another zone is ahead of UTC at the given time, in ms. */
  getOffsetIn(name: string, offsets: readonly number[], at: number): number;
}

/** The default `catchUp` of a cron job. It covers a restart during which no process had the job's timer. */
export const DEFAULT_CATCH_UP_MS = 5 * 60_000;

/**
 * Creates a schedule with a tick every `ms` milliseconds, aligned to the Unix epoch.
 *
 * @throws LockOptionsError if `ms` is not a finite number of at least 1
 */
export function every(ms: number): Schedule {
  // Like `setInterval`, this accepts a numeric string and drops fractions. A job record stores whole milliseconds.
  const periodMs = Math.trunc(ms);

  if (!Number.isFinite(periodMs) || periodMs < 1) {
    throw new LockOptionsError('every', `must be at least 1 ms, got ${String(ms)}.`);
  }

  const lastDue = (at: number): number => Math.floor(at / periodMs) * periodMs;
  return { lastDue, nextDue: (after) => lastDue(after) + periodMs, intervalMs: periodMs };
}

/** Returns the `next` field of a job record: the first tick after the given time, if there is one. */
export function getNextField(schedule: Schedule, after: number): { readonly next?: number } {
  const next = schedule.nextDue(after);
  return next === undefined ? {} : { next };
}
