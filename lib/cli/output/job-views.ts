/* How scheduled jobs are shown to people. */

import { formatDuration } from '../../core/operations/describe-lock.js';
import type { JobState } from '../../core/operations/job-state.js';
import type { JobInfo } from '../../core/operations/lock-info.js';
import { formatKey } from './lock-views.js';
import { type Output, styled, type Text } from './output.js';
import { printTable } from './table.js';

const OUTCOMES = { done: styled('green', 'done'), failed: styled('red', 'failed'), givenUp: styled('red', 'given up') };

/** The cells by the title of their column. A column is left out if it is empty for every job. */
const COLUMNS: Readonly<Record<string, (job: JobInfo) => Text>> = {
  Key: ({ key }) => formatKey(key),
  Method: ({ method = '-' }) => method,
  Status: getStatus,
  'Last run': (job) => (job.lastRun ? formatTime(job.lastRun.startedAt) : describeMissing(job)),
  Outcome: (job) => (job.lastRun ? OUTCOMES[job.lastRun.outcome] : describeMissing(job)),
  Took: ({ lastRun }) => (lastRun ? formatDuration(lastRun.endedAt.getTime() - lastRun.startedAt.getTime()) : '-'),
  'Ran on': ({ lastRun }) => describeProcess(lastRun),
  'Last success': describeLastSuccess,
  'Last error': describeLastError,
  'Running on': ({ states }) => describeProcess(states[0]?.process),
  'Next due': ({ nextDue, states }) => formatTime(states[0]?.code === 'skipped' ? undefined : nextDue),
  Reason: ({ paused }) => paused?.reason ?? '',
  Notes: getNotes,
};

export function printJobTable(output: Output, jobs: readonly JobInfo[]): void {
  const rows = jobs.map((job) => Object.values(COLUMNS).map((getCell) => getCell(job)));
  printTable(output, Object.keys(COLUMNS), rows);
}

function describeProcess(run: JobState['process']): string {
  return run?.instance === undefined ? '' : `${run.instance} on ${String(run.host)}, pid ${String(run.pid)}`;
}

function describeLastError({ lastError }: JobInfo): string {
  if (!lastError) return '';

  const { name, code, at } = lastError;
  const kind = code === undefined ? name : `${name} (${code})`;
  return `${kind} at ${formatTime(at)}`;
}

function getStatus({ states }: JobInfo): Text {
  const text = states.map(({ label, since }) => (since ? `${label} since ${formatTime(since)}` : label)).join(', ');
  if (states.some(({ severity }) => severity === 'error')) return styled('red', text);
  return states.some(({ severity }) => severity === 'warning') ? styled('yellow', text) : text;
}

function getNotes({ states }: JobInfo): string {
  const notes = [...states.map(({ reason }) => reason), states.find(({ advice }) => advice)?.advice];
  return notes.filter((note) => note !== undefined).join(' ');
}

function describeLastSuccess(job: JobInfo): string {
  const { lastSuccess, historyLostAt } = job;
  if (!lastSuccess) return describeMissing(job);

  const time = formatTime(lastSuccess);
  return historyLostAt && lastSuccess < historyLostAt ? `${time} or later` : time;
}

function describeMissing({ historyLostAt }: JobInfo): string {
  return historyLostAt ? 'unknown' : '-';
}

function formatTime(time: Date | undefined): string {
  return time?.toISOString().replace(/\.\d+Z$/, 'Z') ?? '-';
}
