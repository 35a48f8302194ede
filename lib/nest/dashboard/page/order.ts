import type { Holder, Job, Lock, State } from './api.js';
import { getProblem } from './jobs.view.js';
import { findLongHolds } from './long-holds.js';

const collator = new Intl.Collator('en', { numeric: true });
const compare = (a = '', b = ''): number => collator.compare(a, b);

export function findDeadlockedKeys({ chains }: State): Set<string | undefined> {
  const cycles = chains.filter(({ isCycle }) => isCycle);
  return new Set(cycles.flatMap(({ links }) => links.map(({ key }) => key)));
}

/**
 * Returns the position of the first condition that applies, so a lower rank is more urgent. Waiters alone are normal on
 * a busy system, so they rank below a holder that is stuck.
 */
function rankLock(
  { key, waiting, holders }: Lock,
  deadlockedKeys: ReadonlySet<string | undefined>,
  longHolds: ReadonlySet<Holder>,
): number {
  const isStuck = holders.some((holder) => longHolds.has(holder) || holder.isSilent);
  return [deadlockedKeys.has(key), isStuck && waiting > 0, isStuck, waiting > 0, true].indexOf(true);
}

function rankJob(job: Job): number {
  return [getProblem(job) !== undefined, job.paused !== undefined, true].indexOf(true);
}

/**
 * Puts problems first, and then sorts by name. The server sorts by times, which each heartbeat estimates anew, so rows
 * would swap places under the pointer.
 */
export function sortState(state: State): State {
  const deadlockedKeys = findDeadlockedKeys(state);
  const longHolds = findLongHolds(state);
  const rank = (lock: Lock): number => rankLock(lock, deadlockedKeys, longHolds);
  const locks = state.locks
    .map((lock) => ({ ...lock, holders: lock.holders.toSorted((a, b) => compare(a.id, b.id)) }))
    .sort((a, b) => rank(a) - rank(b) || compare(a.key, b.key));
  const jobs = state.jobs.toSorted((a, b) => rankJob(a) - rankJob(b) || compare(a.key, b.key));
  const chains = state.chains
    .map(({ links, isCycle }) => {
      // A cycle has no natural first link, so it always starts at its smallest key.
      const start = isCycle ? links.indexOf(links.reduce((a, b) => (compare(a.key, b.key) > 0 ? b : a))) : 0;
      return { isCycle, links: [...links.slice(start), ...links.slice(0, start)] };
    })
    .sort((a, b) => Number(b.isCycle) - Number(a.isCycle) || compare(a.links[0]?.key, b.links[0]?.key));
  return { ...state, locks, chains, jobs };
}
