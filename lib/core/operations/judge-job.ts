/* Judges the health of a job, without I/O. The dashboard and the command line only display the result. */

import { isBeforeLoss, type JobFacts } from '../recipes/jobs/records/job-facts.js';
import type { JobRecord } from '../recipes/jobs/records/job-record.js';
import { findLastRun, findPeriodMs, type JobStatus } from '../recipes/jobs/records/job.status.js';
import { createJobState, type JobState, type JobStateCode } from './job-state.js';
import type { LockInfo } from './lock-info.js';

/** Every job is briefly overdue between its tick and the start of its run. */
const OVERDUE_AFTER_MS = 5_000;

/** A process also holds the lock briefly without a run, for example to read the pause. */
const MIN_HOLD_MS = 1_000;

const REMOVED_JOB_ADVICE = 'If you have removed this job, call forgetJob() or run the command forget-job.';

const LOST_RESULT_REASON = 'The last result is unknown, because the backend has lost data.';
const LOST_TICK_REASON = 'The backend has lost data since the tick became due, so a run may have started.';
const LOST_START_REASON = 'The backend has lost the start of the run, which may delay the next one.';

/** What is known about a job at the backend's time `now`. */
export interface JobEvidence {
  readonly now: number;
  readonly record: JobRecord;
  readonly facts: JobFacts;
  readonly status: JobStatus;
  /** The job's lock, if it was read while the backend had this record. */
  readonly lock?: LockInfo | undefined;
}

/** Returns at least one state. That of a current run comes first. */
export function judgeJob(evidence: JobEvidence): JobState[] {
  const { record, facts, status, now } = evidence;
  const { paused, nextDue, overdueMs, failingMs } = status;
  const last = findLastRun(record, facts);
  const run = findRun(evidence);
  const runCode = run && judgeRun(evidence, now - run.startedAt.getTime());
  const dueAt = record.next ?? Infinity;
  const mayHaveLostRun = isBeforeLoss(facts, dueAt);
  // A tick that was skipped or given up can still be stored as the next one.
  const isNextSettled =
    record.next !== undefined && record.next <= Math.max(record.settled ?? 0, facts.skippedUntil ?? 0);
  // A process restores a settled tick as the next one only if it has seen a run of it hang.
  const hasLostHungRun = mayHaveLostRun && dueAt <= (record.settled ?? -Infinity);
  const isDueTimeKnown = !isNextSettled || hasLostHungRun || findPeriodMs(record, facts) !== undefined;
  // The timer of an interval fires up to one period after its tick.
  const mayBeOverdue = overdueMs > OVERDUE_AFTER_MS + (status.intervalMs ?? 0);
  const isOverdue = mayBeOverdue && isDueTimeKnown;

  // Only a process that schedules the job notes a loss, or reports a missed tick.
  const wasScheduledWhenDue = mayHaveLostRun || dueAt <= (facts.missedUntil ?? -Infinity);
  // No run would ever end such a problem if the job has been removed from the code.
  const isAbandoned = (!run || runCode === 'interrupted') && (isOverdue || !nextDue) && !wasScheduledWhenDue;

  const reasons: Partial<Record<JobStateCode, string>> = {
    ...(!record.run && { delaysNextRun: LOST_START_REASON }),
    ...(mayHaveLostRun && { overdue: LOST_TICK_REASON }),
    ...(!last && facts.historyLostAt !== undefined && { scheduled: LOST_RESULT_REASON }),
  };

  const toState = (code: JobStateCode, ageMs?: number): JobState => {
    const state = createJobState(code);
    const reason = reasons[code] ?? state.reason;
    const advice = isAbandoned && state.severity !== 'normal' ? REMOVED_JOB_ADVICE : undefined;
    return { ...state, reason, ageMs, since: ageMs === undefined ? undefined : new Date(now - ageMs), advice };
  };

  const states: JobState[] = [];

  if (run && runCode) {
    const { instance, host, pid, startedAt } = run;
    states.push({ ...toState(runCode, Math.max(0, now - startedAt.getTime())), process: { instance, host, pid } });
  }

  if (paused) return [...states, toState('paused', now - paused.since.getTime())];
  // Any other state of a run says whether it holds up the job.
  if (isOverdue && (!run || runCode === 'unverified')) states.push(toState('overdue', overdueMs));

  if (last && last.outcome !== 'done') states.push(toState('failing', failingMs));
  else if (last?.isLate) states.push(toState('late'));

  if (states.length > 0) return states;
  if (mayBeOverdue) return [{ ...toState('skipped'), severity: 'warning' }];
  if (nextDue) return [toState(isNextSettled ? 'skipped' : 'scheduled')];
  return [toState(record.last ? 'notScheduled' : 'unknown')];
}

/** If the backend has lost the start of a run, the holder of the job's lock still shows it. */
function findRun({
  record: { last },
  status,
  lock,
}: JobEvidence): Omit<NonNullable<JobStatus['running']>, 'tick'> | undefined {
  if (status.running) return status.running;

  const holder = lock?.holders.find(({ role }) => role === 'job');
  if (!holder || holder.revocation || holder.ageMs < MIN_HOLD_MS) return undefined;
  // A run records its end before it releases the lock.
  return holder.since.getTime() > (last?.ended ?? 0) ? { ...holder, startedAt: holder.since } : undefined;
}

function judgeRun({ record, now, status, lock }: JobEvidence, ageMs: number): JobStateCode {
  const { run, next = Infinity, settled = next } = record;
  if (run?.isLate) return 'pastMaxHold';
  if (lock?.holders[0]?.isSilent) return 'notResponding';
  if (lock?.state === 'free') return 'interrupted';
  if (lock?.state === 'unknown') return 'unverified';

  // Without its start, the record's next tick can be the one that is running. The time from the tick before it stands for
  // the time to the tick after it.
  if (!run && next <= now - ageMs) {
    return ageMs - (status.intervalMs ?? next - settled) > OVERDUE_AFTER_MS ? 'delaysNextRun' : 'running';
  }

  // A start advances `next`, unless an earlier run has outlasted `maxHold` and has not ended.
  if (next <= (run?.tick ?? -Infinity)) return 'afterLateRun';
  // A run that has just taken over has not delayed its job, and an interval's timer fires one period after the start.
  if (Math.min(status.overdueMs, ageMs - (status.intervalMs ?? 0)) > OVERDUE_AFTER_MS) return 'delaysNextRun';
  return run && run.attempt > 1 ? 'retrying' : 'running';
}
