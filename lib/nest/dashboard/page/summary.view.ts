import type { Lock, State } from './api.js';
import { h } from './dom.js';
import { formatCount, formatDuration } from './format.js';
import { isOverdue } from './jobs.view.js';
import { note, type Tone } from './parts.js';

export function isLeader({ holders }: Lock): boolean {
  return holders.some(({ role }) => role === 'leader');
}

/** The figures at the top. They ignore the filter. Leaders do not count, because they hold and wait by design. */
export function summaryTiles({ locks: all, chains, jobs, jobsError }: State): HTMLElement[] {
  const locks = all.filter((lock) => !isLeader(lock));
  const held = locks.filter(({ state }) => state === 'held' || state === 'heldByUnknown').length;
  const oldestMs = Math.max(0, ...locks.map(({ holders }) => holders[0]?.ageMs ?? 0));
  const waiting = locks.reduce((sum, lock) => sum + lock.waiting, 0);
  const longestMs = Math.max(0, ...locks.map(({ longestWaitMs }) => longestWaitMs));
  const deadlocks = chains.filter(({ isCycle }) => isCycle).length;
  const overdue = jobsError === undefined ? jobs.filter(isOverdue).length : undefined;
  const jobsDetail = jobsError === undefined ? jobs.length > 0 && `of ${formatCount(jobs.length, 'job')}` : 'unknown';
  return [
    tile('Held locks', held, 'info', oldestMs > 0 && `oldest ${formatDuration(oldestMs)}`),
    tile('Waiters', waiting, 'warning', waiting > 0 && `longest ${formatDuration(longestMs)}`),
    tile('Deadlocks', deadlocks, 'danger', chains.length > 0 && `of ${formatCount(chains.length, 'blocking chain')}`),
    tile('Overdue jobs', overdue, 'danger', jobsDetail),
  ];
}

function tile(title: string, count: number | undefined, tone: Tone, detail: string | false): HTMLElement {
  return h(
    'div',
    { class: `tile ${count ? tone : 'neutral'}` },
    h('dt', {}, title),
    h('dd', {}, h('strong', {}, count?.toLocaleString('en-GB') ?? '–'), detail && note(detail)),
  );
}
