import type { Job } from './api.js';
import { type Child, h } from './dom.js';
import { escapeInvisible, formatDuration, formatTime } from './format.js';
import { getJobStates, isOverdue } from './job.state.js';
import { badge, cell, keyText, note, rowGroup, table } from './parts.js';

const OUTCOMES = { done: ['good', 'Done'], failed: ['danger', 'Failed'], givenUp: ['danger', 'Given up'] } as const;

export function jobTable(jobs: readonly Job[], allowRevoke: boolean): HTMLElement {
  const headings = ['Job', 'Status', 'Last run', 'Last success', 'Next run', ...(allowRevoke ? ['Action'] : [])];
  const bodies = jobs.map((job) => rowGroup(job.key, jobRow(job, allowRevoke)));
  return table('jobs', headings, bodies);
}

function jobRow(job: Job, allowRevoke: boolean): HTMLElement {
  const { key, method, lastSuccess } = job;
  return h(
    'tr',
    {},
    h('th', { scope: 'row' }, keyText(key), method !== undefined && note(method)),
    cell('Status', ...status(job)),
    cell('Last run', ...lastRun(job), lastError(job)),
    cell(
      'Last success',
      lastSuccess === undefined ? note('–') : h('div', { class: 'figure' }, formatTime(lastSuccess)),
    ),
    cell('Next run', ...nextRun(job)),
    allowRevoke && cell('Action', job.error === undefined && pauseButton(job)),
  );
}

function status(job: Job): Child[] {
  const { running, health, paused } = job;
  const states = getJobStates(job).map(({ label, tone, explanation }, index) =>
    h(
      'div',
      { class: 'job-state' },
      badge(tone, label),
      explanation !== undefined && note(explanation),
      // The state of a run comes first.
      index === 0 && running && health && note(`Started ${formatDuration(health.ageMs)} ago`, ...on(running)),
    ),
  );
  return [...states, paused && note('Reason: ', h('bdi', {}, paused.reason))];
}

function lastRun({ lastRun: run, error }: Job): Child[] {
  if (!run) return [note(error === undefined ? 'Never' : '–')];
  const [tone, outcome] = OUTCOMES[run.outcome];
  const duration = formatDuration(Date.parse(run.endedAt) - Date.parse(run.startedAt));
  return [badge(tone, outcome), note(`${formatTime(run.startedAt)} · took ${duration}`, ...on(run))];
}

function lastError({ lastError: error }: Job): Child {
  if (!error) return undefined;
  const name = error.code === undefined ? error.name : `${error.name} (${error.code})`;
  return note('Last error: ', h('bdi', {}, name), ' ', h('span', { class: 'phrase' }, `at ${formatTime(error.at)}`));
}

/** Names the process of a run, if its release records that. */
function on({ instance, host }: NonNullable<Job['running']>): Child[] {
  if (instance === undefined) return [];
  return [' on ', h('span', { class: 'phrase' }, h('bdi', {}, instance), ' · ', h('bdi', {}, host))];
}

function nextRun(job: Job): Child[] {
  const { nextDue, paused, overdueMs, intervalMs } = job;
  if (nextDue === undefined || paused) return [note('–')];
  const figure = h('div', { class: 'figure' }, formatTime(nextDue));
  if (isOverdue(job)) return [figure, h('div', { class: 'late' }, `${formatDuration(overdueMs)} late`)];
  return [figure, intervalMs !== undefined && note(`or up to ${formatDuration(intervalMs)} later`)];
}

function pauseButton({ key, paused }: Job): HTMLElement {
  const verb = paused ? 'Resume' : 'Pause';
  const label = escapeInvisible(`${verb} the job ${key}`);
  return h('button', { type: 'button', class: 'action', 'aria-label': label, 'data-job': key }, verb);
}
