// The steps that scheduled runs, forced runs (`runNow()`) and `once()` share. Each of them takes the lock and writes
// its start to the job record (see `job-record.ts`). `executeRun` then runs the callback, decides how the run has ended
// (see `run-end.ts`), writes that to the record, and releases the lock.

import type { RequestLimiter } from '../../../backend/request-limiter.js';
import { LockLostError } from '../../../contract/errors.js';
import type { HeldLease } from '../../../lease/held-lease.js';
import { warnOnce } from '../../../warnings/warn.js';
import type { CallbackResult } from './job-callback.js';
import { type JobRecord, serializeJobRecord, type SettledRecord, type StartedRun } from '../records/job-record.js';
import type { JobRecordRepository, RetryOptions } from '../records/job-record.repository.js';
import type { JobRuntime } from '../job-runtime.js';
import { LateMarker } from './late-marker.js';
import { isRepeated, mergeEnd, mergeRefund, mergeUnfinished } from './late-runs.js';
import { recordEndWithoutStart } from './lost-start.js';
import { decideRunEnd, type RunEnd, type RunKind } from './run-end.js';
import type { RunFactsWriter } from './run-facts.js';
import { isTickCommitted } from './tick-fence.js';

/** A run whose start has been written to the job record. */
export interface RecordedRun {
  readonly kind: RunKind;
  /** When the run started, on the backend's clock. */
  readonly since: number;
  /** The stored text of the record with this start. */
  readonly text: string;
  /** Replaces that record if the run is interrupted. */
  readonly interruptedRecord?: JobRecord;
  /** The start of a scheduled run with `maxHold`, whose end is merged into a record that other runs have changed. */
  readonly mergeableStart?: StartedRun;
  /** Called if that run is the last attempt at its tick, and has outlasted `maxHold`. */
  readonly onGivenUp?: () => void;
  readonly getSettledRecord: (ended: number, outcome: 'done' | 'failed') => SettledRecord;
  /** The time to live of the settled record. Default: unlimited. */
  readonly keepMs?: number | undefined;
  /** Throttles the write that ends the run. */
  readonly throttle?: RequestLimiter;
  /** Absent for `once()`, which stores no facts. */
  readonly facts?: RunFactsWriter;
  readonly callback: () => Promise<CallbackResult>;
}

/** Releases the lease if `recordStart` throws or returns no run. */
export async function releaseUnlessStarted<R>(lease: HeldLease, recordStart: () => Promise<R>): Promise<R> {
  let run: R | undefined;
  try {
    return (run = await recordStart());
  } finally {
    if (run === undefined) await lease.releaseUnused();
  }
}

/** `failure` has the callback's error, or else the reason why the run is not recorded as done. */
export type RunResult = CallbackResult & { readonly end: RunEnd };

/** What is needed to record the end of a run. */
interface Execution {
  readonly records: JobRecordRepository;
  readonly lease: HeldLease;
  readonly run: RecordedRun;
  readonly writeOptions: RetryOptions;
  /** The texts that the record has if no other run has changed it. See {@link refundAtShutdown}. */
  readonly ownTexts: ReadonlySet<string>;
  readonly lateMarker: LateMarker | undefined;
}

/** A job, or a call of `once()`, which has no signals. */
interface RunOwner extends Partial<Pick<JobRuntime, 'stopSignal' | 'interruptSignal'>> {
  readonly records: JobRecordRepository;
  readonly label: string;
}

/** Runs the callback, records how the run ended, and releases the lease. */
export async function executeRun(
  { records, label, stopSignal, interruptSignal }: RunOwner,
  lease: HeldLease,
  run: RecordedRun,
): Promise<RunResult> {
  const { client, clock } = lease.context;
  const writeOptions = { label, stopSignal, throttle: run.throttle };
  let result: CallbackResult = {};
  let end: RunEnd = 'interrupted';
  const ownTexts = refundAtShutdown(records, lease, run);
  const lateMarker = run.mergeableStart && new LateMarker(records, lease, run.mergeableStart, run.onGivenUp);

  try {
    const startedAt = clock.mono();

    // While the start was being written, the job may have been stopped, or the lease may have expired.
    if (!stopSignal?.aborted && lease.isSafe) {
      result = await run.callback();
      const lostReason = lease.detectLoss();
      const isCutOff = lostReason === 'shutdown';
      end = decideRunEnd(run.kind, {
        hasThrown: result.failure !== undefined,
        isTickCommitted: isTickCommitted(result.failure?.error),
        isRevoked: result.revokedCallback !== undefined,
        isLost: lostReason !== undefined && !isCutOff,
        isStopped: isCutOff || stopSignal?.aborted === true,
        mayHaveStoppedEarly: lease.isSignalUsed && (isCutOff || interruptSignal?.aborted === true),
      });
    }

    const endedAt = run.since + Math.round(clock.mono() - startedAt);
    // Recording can take several requests, and the backend must not close between them.
    const recording = recordEnd(
      { records, lease, run, writeOptions, ownTexts, lateMarker },
      { ...result, end },
      endedAt,
    );
    return await client.background.track(recording);
  } finally {
    // A revoked run keeps the key until its callback has settled, or until the lease runs out.
    if (result.revokedCallback) void result.revokedCallback.then(() => lease.releaseUnused());
    // `minHold` would delay the takeover of an interrupted run, and the scheduled run that follows a forced run.
    else if (end === 'interrupted' || run.kind === 'forced') await lease.releaseUnused();
    // An unfinished scheduled run has lost its lease, so it has nothing to release.
    else if (end !== 'unfinished' || run.kind === 'once') await lease[Symbol.asyncDispose]();

    // The caller may read the job's status next.
    await run.facts?.untilWritten();
  }
}

async function recordEnd(execution: Execution, result: RunResult, endedAt: number): Promise<RunResult> {
  const { records, lease, run, writeOptions, lateMarker } = execution;
  const { end, failure, value } = result;

  if (end === 'interrupted') {
    await recordInterruption(records, run, writeOptions);
    const { stopSignal } = writeOptions;
    return {
      ...result,
      failure: failure ?? { error: stopSignal?.aborted ? stopSignal.reason : createLostError(lease) },
    };
  }

  if (end === 'unfinished') {
    await lateMarker?.cancel();

    if (!(await recordUnfinished(records, lease, run, endedAt))) {
      if (failure) run.facts?.writeError(failure.error, endedAt);
      return result;
    }

    run.facts?.writeEnd(run.getSettledRecord(endedAt, 'failed').last, failure);
    return { ...result, end: 'failed' };
  }

  const record = run.getSettledRecord(endedAt, end);
  const isLate = run.kind !== 'once' && lease.lostReason === 'maxHold';
  const settled = isLate ? { ...record, last: { ...record.last, isLate } } : record;
  const isRecorded = await recordOutcome(execution, settled);
  run.facts?.writeEnd(settled.last, failure);
  if (isRecorded) return result;
  return { ...result, failure: failure ?? { error: createLostError(lease, { completed: true, result: value }) } };
}

/**
 * Replaces this run's start with its end. If the record has changed, merges the end into it: for a run with `maxHold`
 * as in `late-runs.ts`, and otherwise only if the backend has lost the start (see `lost-start.ts`).
 *
 * @returns whether the outcome is recorded, and no other run has repeated the tick
 */
async function recordOutcome(execution: Execution, record: SettledRecord): Promise<boolean> {
  const { records, lease, run, writeOptions, ownTexts } = execution;
  lease.setLastStep('shutdown', undefined);
  const hasFinishedInTime = lease.lostReason === undefined;
  const options = { ...writeOptions, keepMs: run.keepMs };
  let isRecorded = false;

  try {
    for (const text of ownTexts) {
      isRecorded ||= await records.replaceWithRetry(text, record, options);
    }

    if (isRecorded) return true;

    if (run.mergeableStart) {
      isRecorded = await recordMergedEnd(records, run.mergeableStart, record, options);
      return isRecorded;
    }

    isRecorded = await recordEndWithoutStart(records, lease, record, options);
    // After a loss of the lease, the backend may have lost another run too.
    return isRecorded && hasFinishedInTime;
  } finally {
    const isCutOff = hasFinishedInTime && lease.lostReason === 'shutdown';
    if (!isRecorded && isCutOff && run.kind === 'scheduled') warnAboutUnrecordedEnd();
  }
}

async function recordInterruption(
  records: JobRecordRepository,
  run: RecordedRun,
  options: RetryOptions,
): Promise<void> {
  const { text, interruptedRecord, mergeableStart } = run;
  if (!interruptedRecord || (await records.replaceWithRetry(text, interruptedRecord, options))) return;
  if (mergeableStart) await records.updateWithRetry((record) => mergeRefund(record, mergeableStart), options);
}

/** @returns whether the run counts as failed, because a newer tick has started in place of a repeat */
async function recordUnfinished(
  records: JobRecordRepository,
  lease: HeldLease,
  run: RecordedRun,
  endedAt: number,
): Promise<boolean> {
  const { mergeableStart } = run;
  if (!mergeableStart) return false;

  const failed = run.getSettledRecord(endedAt, 'failed');

  try {
    // No retries, because the tick is repeated without this write too.
    const { previous, isChanged } = await records.update((record) => mergeUnfinished(record, mergeableStart, failed));
    return isChanged && previous.run?.id !== mergeableStart.id;
  } catch (error) {
    lease.reportError(error);
    return false;
  }
}

/** @returns whether the run has ended like any other: its end can be merged, and no other run has repeated its tick */
async function recordMergedEnd(
  records: JobRecordRepository,
  mergeableStart: StartedRun,
  ended: SettledRecord,
  options: RetryOptions,
): Promise<boolean> {
  const { previous } = await records.updateWithRetry((record) => mergeEnd(record, mergeableStart, ended), options);
  return !isRepeated(previous, mergeableStart, ended.last);
}

/**
 * Takes back the attempt of a scheduled run that outlasts `shutdown.drain`, before the next holder can count it. The
 * callback may still finish afterwards, and can then settle its tick unless another attempt has started.
 *
 * @returns the texts that the record can have during this run, oldest first. A refund adds its text
 */
function refundAtShutdown(records: JobRecordRepository, lease: HeldLease, run: RecordedRun): ReadonlySet<string> {
  const { kind, text, interruptedRecord, mergeableStart } = run;
  const ownTexts = new Set([text]);
  if (kind !== 'scheduled' || !interruptedRecord) return ownTexts;
  lease.setLastStep('shutdown', async () => {
    ownTexts.add(serializeJobRecord(interruptedRecord));

    // No retries, because the time for the shutdown is used up.
    try {
      const isRefunded = (await records.replace(text, interruptedRecord)) !== undefined;
      if (!isRefunded && mergeableStart) await records.update((record) => mergeRefund(record, mergeableStart));
    } catch (error) {
      lease.reportError(error);
    }
  });
  return ownTexts;
}

function warnAboutUnrecordedEnd(): void {
  warnOnce(
    'job-end-unrecorded',
    '`shutdown.drain` ran out before the end of a finished job was recorded, so another process may run its tick again. Check that the lock backend is reachable. If many jobs run at once, increase `shutdown.drain`.',
  );
}

/** If this process has not noticed a loss, a changed record shows that another holder has taken the lock. */
export function createLostError(lease: HeldLease, details?: { completed: true; result: unknown }): LockLostError {
  return new LockLostError(lease.detectLoss() ?? 'taken', { key: lease.storeKey, backend: lease.backend, ...details });
}
