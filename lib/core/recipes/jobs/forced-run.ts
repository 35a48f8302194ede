/*
 * Implements `Job.runNow()`. Such a "forced" run executes the job for its most recent tick, even if that tick is
 * settled (a run for it has ended). It holds the job's lock, so it never overlaps a scheduled run, and it writes the
 * job record like a scheduled run. It belongs to its caller: errors are thrown instead of retried, and a run that is
 * interrupted leaves the record as it was. A revoked run fails its tick, like a scheduled run.
 */

import { randomUUID } from 'node:crypto';
import { assertKnownOptions } from '../../contract/option-checks.js';
import type { CallOptions } from '../../contract/options.js';
import { prepare } from '../../contract/prepare.js';
import type { HeldLease } from '../../lease/held-lease.js';
import { forwardAbort } from '../../util/forward-abort.js';
import { runJobCallback } from './runs/job-callback.js';
import type { JobFacts } from './records/job-facts.js';
import type { JobRecord } from './records/job-record.js';
import type { JobRuntime } from './job-runtime.js';
import type { JobWork } from './ticks/pending-ticks.js';
import { createLostError, executeRun, type RecordedRun, releaseUnlessStarted } from './runs/recorded-run.js';
import { publishOutcome } from './runs/run-events.js';
import { RunFactsWriter } from './runs/run-facts.js';
import { getNextField } from './schedule/schedule.js';
import { reportUnrunTicks } from './schedule/unrun-ticks.js';

/** Limits how long a forced run waits for the job's current run. By default, it waits for up to 24 h. */
export type RunNowOptions = Pick<CallOptions, 'wait' | 'signal'>;

interface ForcedRun extends RecordedRun {
  readonly tick: number;
  readonly interruptedRecord: JobRecord;
  readonly knownFacts: JobFacts;
}

export async function forceRun(job: JobRuntime, options: RunNowOptions, work: JobWork): Promise<void> {
  const lease = await acquire(job, options);
  const run = await releaseUnlessStarted(lease, () => recordStart(job, lease, work));
  const { end, failure } = await executeRun(job, lease, run);

  if (end === 'done' || end === 'failed') {
    // The earlier ticks that never ran are reported only now. An interrupted run restores the record, so the next run
    // would report them a second time.
    reportUnrunTicks(job, run.interruptedRecord, run.tick, run.knownFacts);
    publishOutcome(job, end, run.tick, failure?.error);
  }

  if (failure) throw failure.error;
}

/** @throws LockShutdownError if the job is stopped during the wait */
async function acquire({ definition, stopSignal }: JobRuntime, options: RunNowOptions): Promise<HeldLease> {
  assertKnownOptions(options, ['wait', 'signal']);
  const { waitMs, signal } = prepare(options);
  stopSignal.throwIfAborted();
  const wait = new AbortController();
  const links = [stopSignal, signal].map((source) => forwardAbort(source, wait));

  try {
    return await definition.candidacy(wait.signal, { waitMs: options.wait === undefined ? undefined : waitMs });
  } catch (error) {
    stopSignal.throwIfAborted();
    throw error;
  } finally {
    for (const unlink of links) unlink();
  }
}

async function recordStart(job: JobRuntime, lease: HeldLease, work: JobWork): Promise<ForcedRun> {
  const [{ text: previousText, record, now: since }, known] = await Promise.all([job.records.read(), job.facts.read()]);

  // After a loss, the record may show the run of the next holder.
  if (!lease.isSafe) {
    job.stopSignal.throwIfAborted();
    throw createLostError(lease);
  }

  const { schedule } = job.definition;
  const tick = schedule.lastDue(since) ?? since;
  const next = getNextField(schedule, tick);
  // A new record settles all earlier ticks, so that they are never caught up.
  const before: JobRecord = previousText === undefined ? { settled: since, ...next } : record;
  // A forced run does not count towards the attempts after which a tick is given up.
  const run = { id: randomUUID(), tick, since, attempt: record.run?.attempt ?? 0 };
  const text = await job.records.replace(previousText, { ...before, run, ...next });

  if (text === undefined) {
    const { run: latest } = (await job.records.read()).record;
    const isOvertaken = latest !== undefined && latest.id !== record.run?.id;
    if (isOvertaken) throw createLostError(lease);

    // An earlier run has ended after losing its lease, and has changed the record.
    return await recordStart(job, lease, work);
  }

  const settled = Math.max(tick, before.settled ?? tick);
  return {
    kind: 'forced',
    tick,
    since,
    text,
    interruptedRecord: before,
    knownFacts: known.facts,
    facts: new RunFactsWriter(job, record, since, known),
    getSettledRecord: (ended, outcome) => ({ settled, last: { tick, since, ended, outcome }, ...next }),
    callback: () => runJobCallback(job, lease, tick, work),
  };
}
