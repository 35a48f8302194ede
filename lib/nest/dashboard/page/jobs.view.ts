import type { Job } from './api.js';
import { type Child, h } from './dom.js';
import { formatDuration, formatTime } from './format.js';
import { badge, cell, keyText, note, table } from './parts.js';

/** Every job is briefly overdue between its tick and the start of its run. */
const OVERDUE_AFTER_MS = 5_000;

const OUTCOMES = { done: ['good', 'Done'], failed: ['danger', 'Failed'], givenUp: ['danger', 'Given up'] } as const;

function isOverdue({ overdueMs }: Job): boolean {
  return overdueMs > OVERDUE_AFTER_MS;
}

/** Returns what is wrong with the job, if anything. */
export function getProblem(job: Job): 'unreadable' | 'overdue' | 'failed' | undefined {
  if (job.error !== undefined) return 'unreadable';
  if (isOverdue(job)) return 'overdue';
  return job.lastRun && job.lastRun.outcome !== 'done' ? 'failed' : undefined;
}

/** @param heldKeys the keys that a process holds, which tell a running job from one whose process has died */
export function jobTable(jobs: readonly Job[], heldKeys: ReadonlySet<string>): HTMLElement {
  const bodies = jobs.map((job) =>
    h(
      'tbody',
      { 'data-id': job.key },
      h(
        'tr',
        {},
        h('th', { scope: 'row' }, keyText(job.key), job.method !== undefined && note(job.method)),
        cell('Status', ...status(job, heldKeys.has(job.key))),
        cell('Last run', ...lastRun(job)),
        cell('Next run', ...nextRun(job)),
      ),
    ),
  );
  return table('jobs', ['Job', 'Status', 'Last run', 'Next run'], bodies);
}

function status(job: Job, isHeld: boolean): Child[] {
  const { error, running, nextDue } = job;
  if (error !== undefined) return [badge('danger', 'Unreadable'), note(error)];

  if (running) {
    const started = formatTime(running.startedAt);
    if (isHeld) return [badge('info', 'Running'), note(`since ${started}`)];
    return [badge('neutral', 'Started'), note(`at ${started}, but no holder is visible`)];
  }

  if (isOverdue(job)) return [badge('danger', 'Overdue')];
  if (getProblem(job)) return [badge('danger', 'Failing'), note('The cause is in the log of the process that ran it.')];
  return [badge('neutral', nextDue === undefined ? 'Not scheduled' : 'Scheduled')];
}

function lastRun({ lastRun: run, error }: Job): Child[] {
  if (!run) return [note(error === undefined ? 'Never' : '–')];
  const [tone, outcome] = OUTCOMES[run.outcome];
  const duration = formatDuration(Date.parse(run.endedAt) - Date.parse(run.startedAt));
  return [badge(tone, outcome), note(`${formatTime(run.startedAt)} · took ${duration}`)];
}

function nextRun(job: Job): Child[] {
  if (job.nextDue === undefined) return [note('–')];
  return [
    h('div', { class: 'figure' }, formatTime(job.nextDue)),
    isOverdue(job) && h('div', { class: 'late' }, `${formatDuration(job.overdueMs)} late`),
  ];
}
