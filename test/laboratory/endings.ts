import { setTimeout as sleep } from 'node:timers/promises';
import { withSchedulerDelay } from '../support/scheduler-delay.js';
import type { Violation } from './checker/rule.js';
import type { Store } from './stores/store-kind.js';
import type { Team } from './workload/team.js';

/** Within which all is well again: calls that hang are given up, clients connect again, leases of the dead end. */
const LONGEST_RECOVERY_MS = 6_000;
/** Leases of holders who work on are waited for; clients close. */
const LONGEST_CLOSE_MS = 8_000;
const LOOK_EVERY_MS = 25;

/**
 * Checks that every key is granted again after the last fault.
 *
 * @param longLeaseMs extra time for a long lease to expire, because its release may have been lost
 */
export async function untilCalm(team: Team, keys: readonly string[], longLeaseMs: number): Promise<Violation[]> {
  const before = new Map(keys.map((key) => [key, team.bank.readers(key)]));
  // One of them may have been granted the key before.
  const pending = () => keys.filter((key) => team.bank.readers(key) < before.get(key)! + 2);
  const stuck = await until(() => pending().length === 0, LONGEST_RECOVERY_MS + longLeaseMs);
  if (!stuck) return [];
  return pending().map((key) => ({
    rule: 'recovery',
    what: `${key} was not granted any more, ${stuck} ms after the last fault`,
  }));
}

/** (e) Processes that close end by themselves. */
export async function untilClosed(team: Team): Promise<Violation[]> {
  let closed = false;
  void team.close().then(() => (closed = true));
  const stuck = await until(() => closed, LONGEST_CLOSE_MS);
  return stuck ? [{ rule: 'residue', what: `processes had not ended ${stuck} ms after close()` }] : [];
}

/**
 * (e) Two leases later nothing is left in the store. Keys of other faults do not count: when the clock is set back, their ended leases
 * run again.
 */
export async function untilClean(store: Store, leaseMs: number, fault: string): Promise<Violation[]> {
  const counts = (name: string): boolean => (/^(F\d+)-/.exec(name)?.[1] ?? fault) === fault;
  let residue: readonly string[] = [];
  const isClean = async (): Promise<boolean> => (residue = (await store.residue()).filter(counts)).length === 0;
  const stuck = await until(isClean, 2 * leaseMs + 250);
  return stuck ? [{ rule: 'residue', what: `left in the store after two leases: ${residue.join(', ')}` }] : [];
}

/** Looks until it is so; answers after how many ms it was given up. What this machine is late by does not count. */
async function until(isSo: () => boolean | Promise<boolean>, ms: number): Promise<number | undefined> {
  const started = performance.now();
  for (let allowed = ms; performance.now() - started < allowed;) {
    const { result, delayMs } = await withSchedulerDelay(async () => {
      if (await isSo()) return true;
      await sleep(LOOK_EVERY_MS);
      return false;
    });
    if (result) return undefined;
    allowed += delayMs;
  }
  return (await isSo()) ? undefined : Math.round(performance.now() - started);
}
