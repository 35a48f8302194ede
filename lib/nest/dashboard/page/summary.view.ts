/* The figures at the top. They ignore the filter. Leaders do not count, because they hold and wait by design. */

import type { JobState, Lock, State } from './api.js';
import { type Child, h } from './dom.js';
import { formatCount, formatDuration } from './format.js';
import { getProblem } from './jobs.view.js';
import { isLeader } from './locks.view.js';
import { findLongHolds } from './long-holds.js';
import { note, type Tone } from './parts.js';
import { isPartial } from './status.view.js';

interface Figure {
  /** `undefined` if it is unknown. */
  readonly count: number | undefined;
  readonly isLowerBound?: boolean;
  readonly tone: Tone;
  readonly detail: string | false;
  /** The row that the tile leads to. Without a key, it is the first row of the section. */
  readonly target: { readonly section: string; readonly key?: string | undefined } | false;
}

const UNKNOWN: Figure = { count: undefined, tone: 'neutral', detail: 'unknown', target: false };

/** @param state sorted, with problems first */
export function summaryTiles(state: State): HTMLElement[] {
  const locks = state.locks.filter((lock) => !isLeader(lock));
  const isLowerBound = state.gaps.some(({ code }) => code === 'omitted' || code === 'unreadable');
  const qualify = (figure: Figure): Figure => (isPartial(state) ? UNKNOWN : { ...figure, isLowerBound });
  return [
    tile('Held locks', qualify(countHeld(locks, state))),
    tile('Waiters', qualify(countWaiters(locks))),
    tile('Probable deadlocks', qualify(countDeadlocks(state))),
    tile('Job problems', state.jobsError === undefined ? countJobProblems(state) : UNKNOWN),
  ];
}

/** Appears if a caller waits, because there can be no deadlock otherwise. */
export function deadlockLimit({ locks }: State): Child {
  return (
    locks.some(({ waiting }) => waiting > 0) &&
    'A deadlock can be missing here, and a chain can end early: the waits of a holder that used acquire(), and waits in another backend, are unknown.'
  );
}

function countHeld(locks: readonly Lock[], state: State): Figure {
  const held = locks.filter((lock) => lock.state === 'held' || lock.state === 'heldByUnknown');
  const oldestMs = Math.max(0, ...held.flatMap(({ holders }) => holders.map(({ ageMs }) => ageMs)));
  const longHolders = findLongHolds(state);
  const longHolds = held.filter(({ holders }) => holders.some((holder) => longHolders.has(holder)));
  const long = longHolds.length > 0 ? `${formatCount(longHolds.length, 'long hold')}, ` : '';
  return {
    count: held.length + state.unlistedKeys,
    tone: long ? 'warning' : 'info',
    detail: oldestMs > 0 && `${long}oldest ${formatDuration(oldestMs)}`,
    target: held.length > 0 && { section: 'locks', key: longHolds[0]?.key },
  };
}

function countWaiters(locks: readonly Lock[]): Figure {
  const count = locks.reduce((sum, { waiting }) => sum + waiting, 0);
  const longestMs = Math.max(0, ...locks.map(({ longestWaitMs }) => longestWaitMs));
  const longest = locks.find(({ waiting, longestWaitMs }) => waiting > 0 && longestWaitMs === longestMs);
  return {
    count,
    tone: 'warning',
    detail: count > 0 && `longest ${formatDuration(longestMs)}`,
    target: longest !== undefined && { section: 'locks', key: longest.key },
  };
}

function countDeadlocks({ chains }: State): Figure {
  return {
    count: chains.filter(({ isCycle }) => isCycle).length,
    tone: 'danger',
    detail: chains.length > 0 && `of ${formatCount(chains.length, 'blocking chain')}`,
    target: chains.length > 0 && { section: 'chains' },
  };
}

function countJobProblems({ jobs }: State): Figure {
  const problems = jobs.flatMap((job) => getProblem(job) ?? []);
  const labels = [...problems.map(nameProblem), ...jobs.filter(({ paused }) => paused).map(() => 'paused')];
  const kinds = [...Map.groupBy(labels, String)].map(([label, { length }]) => `${length} ${label}`);
  return {
    count: problems.length,
    tone: 'danger',
    detail: kinds.length === 1 || kinds.length === 2 ? kinds.join(', ') : `of ${formatCount(jobs.length, 'job')}`,
    target: jobs.length > 0 && { section: 'jobs' },
  };
}

/** The label of `skipped` is "scheduled", which names no problem. */
function nameProblem({ code, label }: JobState): string {
  return code === 'skipped' ? 'with an unknown next tick' : label;
}

function tile(title: string, { count, isLowerBound, tone, detail, target }: Figure): HTMLElement {
  const figure = count === undefined ? '?' : `${count.toLocaleString('en-GB')}${isLowerBound ? '+' : ''}`;
  const link =
    target && h('button', { type: 'button', 'data-section': target.section, 'data-key': target.key ?? '' }, title);
  return h(
    'div',
    { class: `tile ${count ? tone : 'neutral'}` },
    h('dt', {}, link || title),
    h('dd', {}, h('strong', {}, figure), detail && note(detail)),
  );
}
