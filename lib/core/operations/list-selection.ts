/* Decides which keys `list()` describes, and counts the others. */

import { type KeyReports, mayStillHold } from './key-reports.js';
import type { LockInfo, LockTotals } from './lock-info.js';

/**
 * Lower ranks come first, and `limit` cuts off only ordinary keys. It therefore never hides a part of a deadlock,
 * because every key of a deadlock has a waiter.
 */
const RANK = { awaited: 0, leaderOrJob: 1, ordinary: 2 };

/** Returns the keys to list, most urgent first, and the number of keys that `limit` leaves out. */
export function selectKeys(
  byKey: ReadonlyMap<string, KeyReports>,
  prefix: string,
  limit: number,
): { listed: string[]; omitted: number } {
  const matching = [...byKey]
    .filter(([key, { holders, waits }]) => key.startsWith(prefix) && (waits.length > 0 || holders.some(mayStillHold)))
    .map(([key, reports]) => ({ key, rank: getRank(reports), since: getSince(reports) }))
    .sort((a, b) => a.rank - b.rank || a.since - b.since);

  const listed = matching.filter(({ rank }, index) => index < limit || rank !== RANK.ordinary).map(({ key }) => key);
  return { listed, omitted: matching.length - listed.length };
}

export function countTotals(locks: readonly LockInfo[], omitted: number, unreported: number): LockTotals {
  return {
    keys: locks.length + omitted,
    held: locks.filter(({ state }) => state === 'held' || state === 'heldByUnknown').length + omitted,
    waiting: locks.reduce((sum, { waiting }) => sum + waiting, 0),
    omitted,
    unreported,
  };
}

function getRank({ holders, waits }: KeyReports): number {
  if (waits.length > 0) return RANK.awaited;
  return holders.some(({ entry }) => entry.role === 'leader' || entry.role === 'job')
    ? RANK.leaderOrJob
    : RANK.ordinary;
}

function getSince({ holders, waits }: KeyReports): number {
  return (waits[0] ?? holders[0])?.entry.since ?? 0;
}
