import type { Job, JobState } from './api.js';
import { type Child, h } from './dom.js';
import { escapeInvisible, formatDuration, formatTime } from './format.js';
import { badge, cell, keyText, note, processName, rowGroup, table } from './parts.js';

const OUTCOMES = { done: ['good', 'Done'], failed: ['danger', 'Failed'], givenUp: ['danger', 'Given up'] } as const;

const TONES = { normal: 'neutral', warning: 'warning', error: 'danger' } as const;

export function getProblem({ states }: Job): JobState | undefined {
  return states.find(({ severity }) => severity !== 'normal');
}

export function jobTable(jobs: readonly Job[], allowRevoke: boolean): HTMLElement {
  const headings = ['Job', 'Status', 'Last run', 'Last success', 'Next run', ...(allowRevoke ? ['Action'] : [])];
  const bodies = jobs.map((job) => rowGroup(job.key, jobRow(job, allowRevoke)));
  return table('jobs', headings, bodies);
}

function jobRow(job: Job, allowRevoke: boolean): HTMLElement {
  const { key, method } = job;
  return h(
    'tr',
    {},
    h('th', { scope: 'row' }, keyText(key), method !== undefined && note(method)),
    cell('Status', ...status(job)),
    cell('Last run', ...lastRun(job), lastError(job)),
    cell('Last success', ...lastSuccess(job)),
    cell('Next run', ...nextRun(job)),
    allowRevoke && cell('Action', job.error === undefined && pauseButton(job)),
  );
}

function status({ states, paused }: Job): Child[] {
  const advice = states.find((state) => state.advice !== undefined)?.advice;
  return [
    ...states.map(stateView),
    paused && note('Reason: ', h('bdi', {}, paused.reason)),
    advice !== undefined && note(advice),
  ];
}

function stateView({ code, label, severity, reason, since, ageMs = 0, process }: JobState): HTMLElement {
  return h(
    'div',
    { class: 'job-state' },
    badge(code === 'running' ? 'info' : TONES[severity], label.charAt(0).toUpperCase() + label.slice(1)),
    reason !== undefined && note(reason),
    since !== undefined &&
      note(`${process ? 'Started' : 'Since'} ${formatTime(since)}, ${formatDuration(ageMs)} ago`, ...on(process)),
  );
}

function lastRun(job: Job): Child[] {
  const { lastRun: run } = job;
  if (!run) return missingRun(job);
  const [tone, outcome] = OUTCOMES[run.outcome];
  const duration = formatDuration(Date.parse(run.endedAt) - Date.parse(run.startedAt));
  const isLate = job.states.some(({ code }) => code === 'late');
  return [
    badge(isLate ? 'warning' : tone, outcome),
    note(`${formatTime(run.startedAt)} · took ${duration}`, ...on(run)),
  ];
}

/** A job looks new after a data loss that no process has witnessed, so this never claims that it has not run. */
function missingRun({ error, historyLostAt }: Job): Child[] {
  if (error !== undefined) return [note('–')];
  if (historyLostAt === undefined) return [note('None recorded')];
  return [badge('neutral', 'Unknown'), note(`The backend lost its data before ${formatTime(historyLostAt)}`)];
}

function lastSuccess({ lastSuccess: time, historyLostAt }: Job): Child[] {
  if (time === undefined) return [note(historyLostAt === undefined ? '–' : 'Unknown')];

  const mayBeOutdated = historyLostAt !== undefined && Date.parse(time) < Date.parse(historyLostAt);
  return [h('div', { class: 'figure' }, formatTime(time)), mayBeOutdated && note('or later')];
}

function lastError({ lastError: error }: Job): Child {
  if (!error) return undefined;
  const name = error.code === undefined ? error.name : `${error.name} (${error.code})`;
  return note('Last error: ', h('bdi', {}, name), ' ', h('span', { class: 'phrase' }, `at ${formatTime(error.at)}`));
}

/** Names the process of a run, if its release records that. */
function on(run: JobState['process']): Child[] {
  if (run?.instance === undefined) return [];
  return [' on ', h('span', { class: 'phrase' }, ...processName(run))];
}

function nextRun(job: Job): Child[] {
  const { nextDue, paused, overdueMs, intervalMs, states } = job;
  const codes = new Set(states.map(({ code }) => code));
  if (nextDue === undefined || paused || codes.has('skipped')) return [note('–')];
  const figure = h('div', { class: 'figure' }, formatTime(nextDue));
  const isLate = codes.has('overdue') || codes.has('delaysNextRun');
  if (isLate) return [figure, h('div', { class: 'late' }, `${formatDuration(overdueMs)} late`)];
  return [figure, intervalMs !== undefined && note(`or up to ${formatDuration(intervalMs)} later`)];
}

function pauseButton({ key, paused }: Job): HTMLElement {
  const verb = paused ? 'Resume' : 'Pause';
  const label = escapeInvisible(`${verb} the job ${key}`);
  return h('button', { type: 'button', class: 'action', 'aria-label': label, 'data-job': key }, verb);
}
