/*
 * A forced run executes the job for its most recent tick, even if that tick is settled. It holds the job's lock, so it
 * never overlaps a scheduled run, and it writes the job record like a scheduled run. It belongs to its caller: errors
 * are thrown instead of retried, and a run that is interrupted leaves the record as it was. A revoked run fails
 * its tick, like a scheduled run.
 */

import { randomUUID } from 'node:crypto';
import { LockLostError } from '../../contract/errors.js';
import { assertKnownOptions } from '../../contract/known-options.js';
import type { CallOptions } from '../../contract/options.js';
import { prepare } from '../../contract/prepare.js';
import type { HeldLease } from '../../lease/held-lease.js';
import type { CallbackResult } from './job-callback.js';
import type { JobRecord } from './job-record.js';
import type { JobRuntime } from './job-runtime.js';
import { getNextField } from './schedule.js';
import { isTickCommitted } from './tick-fence.js';

/** Limits how long a forced run waits for the job's current run. By default, it waits for up to 24 h. */
export type RunNowOptions = Pick<CallOptions, 'wait' | 'signal'>;

type RunCallback = (lease: HeldLease, tick: number) => Promise<CallbackResult>;

export async function forceRun(job: JobRuntime, options: RunNowOptions, runCallback: RunCallback): Promise<void> {
  const lease = await acquire(job, options);
  let result: CallbackResult | undefined;
  try {
    await runAndRecord(job, lease, async (_lease, tick) => (result = await runCallback(lease, tick)));
  } finally {
    // Ignores `minHold`, which would delay the next scheduled run. A revoked run keeps the key until its callback has
    // settled, or until the lease runs out.
    if (result?.revokedCallback) void result.revokedCallback.then(() => lease.releaseUnused());
    else await lease.releaseUnused();
  }
}

async function acquire({ definition, stopSignal }: JobRuntime, options: RunNowOptions): Promise<HeldLease> {
  assertKnownOptions(options, ['wait', 'signal']);
  const { waitMs, signal } = prepare(options);
  stopSignal.throwIfAborted();
  try {
    const anySignal = signal ? AbortSignal.any([stopSignal, signal]) : stopSignal;
    return await definition.candidacy(anySignal, options.wait === undefined ? undefined : waitMs);
  } catch (error) {
    stopSignal.throwIfAborted();
    throw error;
  }
}

async function runAndRecord(job: JobRuntime, lease: HeldLease, runCallback: RunCallback): Promise<void> {
  const { context, key, label, records, stopSignal } = job;
  const createLostError = (completed: boolean): LockLostError =>
    new LockLostError(lease.detectLoss() ?? 'taken', { key, backend: lease.backend, completed });
  const { text, record, now: since } = await records.read();
  const { schedule } = job.definition;
  const tick = schedule.lastDue(since) ?? since;
  const next = getNextField(schedule, tick);
  const before: JobRecord = text === undefined ? { settled: since, ...next } : record;
  // A forced run does not count towards the attempts after which a tick is given up.
  const run = { id: randomUUID(), tick, since, attempt: record.run?.attempt ?? 0 };
  const startedText = await records.replace(text, { ...before, run, ...next });
  if (startedText === undefined) throw createLostError(false);
  if (stopSignal.aborted || !lease.isSafe) {
    await records.replaceWithRetry(startedText, before, label);
    stopSignal.throwIfAborted();
    throw createLostError(false);
  }
  const startedAt = context.clock.mono();
  const { failure, revokedCallback } = await runCallback(lease, tick);
  if (!revokedCallback && isInterrupted(lease, stopSignal, failure !== undefined)) {
    await records.replaceWithRetry(startedText, before, label);
    throw failure ? failure.error : stopSignal.reason;
  }
  const ended = since + Math.round(context.clock.mono() - startedAt);
  // If the fence refused the transaction, an earlier run has committed this tick.
  const hasFailed = failure !== undefined && !isTickCommitted(failure.error);
  const last = { tick, since, ended, outcome: hasFailed ? ('failed' as const) : ('done' as const) };
  const settled = Math.max(tick, before.settled ?? tick);
  const isRecorded = await records.replaceWithRetry(startedText, { settled, last, ...next }, label);
  if (hasFailed) context.telemetry.tick(label, 'failed', tick, 1, failure.error);
  if (failure) throw failure.error;
  if (!isRecorded) throw createLostError(true);
}

/** Whether the callback probably ended early because of a shutdown or a lost lease. */
function isInterrupted(lease: HeldLease, stopSignal: AbortSignal, hasThrown: boolean): boolean {
  return stopSignal.aborted ? hasThrown || lease.isSignalUsed : hasThrown && lease.detectLoss() !== undefined;
}
