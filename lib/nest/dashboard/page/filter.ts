import type { Holder, State, Waiter } from './api.js';
import { escapeInvisible } from './format.js';

/** Keeps the entries that contain every word of the filter in a key, method, label, process or token. Ignores case. */
export function applyFilter(state: State, filter: string): State {
  const { locks, formerLeaders, chains, jobs } = state;
  const words = escapeInvisible(filter).toLowerCase().split(' ');

  const matches = (texts: readonly (string | undefined)[]): boolean => {
    const text = escapeInvisible(texts.join(' ')).toLowerCase();
    return words.every((word) => text.includes(word));
  };

  return {
    ...state,
    formerLeaders: formerLeaders.filter(({ key, holder }) => matches([key, ...getTexts(holder)])),
    locks: locks.filter(({ key, holders, waiters }) => matches([key, ...[...holders, ...waiters].flatMap(getTexts)])),
    chains: chains.filter(({ links }) => matches(links.flatMap(({ key, holder }) => [key, ...getTexts(holder)]))),
    jobs: jobs.filter(({ key, method, running, lastRun }) =>
      matches([key, method, ...[running, lastRun].flatMap((run) => [run?.instance, run?.host])]),
    ),
  };
}

function getTexts(caller: Holder | Waiter | undefined): (string | undefined)[] {
  if (!caller) return [];
  const { method, label, host, instance, pid } = caller;
  return [method, label, host, instance, String(pid), 'token' in caller ? caller.token : undefined];
}
