import { randomInt } from 'node:crypto';
import type { SuiteRunner } from '../../lib/testing/conformance/describe-lock-backend.js';

/** How often tests repeat their work: the first number is the default, the second one for `npm run test:all`. */
const ROUNDS = {
  /** Holders that are killed on each store. */
  killedHolders: [3, 100],
  /** Terms of leaders, a multiple of 4. */
  terms: [8, 100],
  /** Ticks of jobs whose processes are killed and stopped. */
  ticks: [14, 100],
  /** Cached values that many callers ask for at once, and processes that are killed while they load one. */
  expiries: [1, 20],
  killedLoaders: [1, 5],
  /** Times that another server takes over from the one before. */
  failOvers: [2, 10],
  /** Replies lost of each operation on each store; a multiple of 10. */
  lostReplies: [10, 200],
  /** Processes that are stopped beyond their lease, on each store. */
  stoppedHolders: [5, 50],
  /** Sessions whose holder is killed. */
  killedSessions: [3, 20],
  /** Answers that are spoilt on their way, for each store. */
  spoiltAnswers: [60, 240],
  /** Lost replies of a kind that has a spec of its own. */
  lostSqlReplies: [4, 20],
  /** A connection is cut after so many bytes, and twice as many, and so on. */
  bytesBetweenCuts: [7, 1],
  /** Grants that reach a process after it was stopped. */
  stalePushes: [8, 50],
  /** Random histories of the model of the core: with a store that is polled, and with one that queues. */
  polledHistories: [500, 10_000],
  queuedHistories: [200, 2_000],
  /** Transactions beside which a newer holder writes; a multiple of 16. */
  guardedRuns: [64, 256],
  /** The same against each real store. */
  realHistories: [4, 20],
  /** Keys with 100 waiters each. */
  crowdedKeys: [20, 100],
  /** Cycles of taking, waiting, giving up and losing, on each store. */
  leakCycles: [600, 5_000],
  /** Families of keys that somebody takes for the same. */
  keyFamilies: [40, 160],
  /** Other clients of the same locks, against ours. */
  foreignRounds: [2, 10],
  /** How long processes contend, in seconds. */
  foreignSeconds: [3, 5],
  countingSeconds: [2, 4],
  /** The same, where it does not matter whose turn it is. */
  countingAnyhowSeconds: [1, 4],
  fencedSeconds: [2, 8],
  /** Turns that every process of a mixed fleet must get in each lock mode. */
  mixedFleetTurns: [10, 100],
  /** Tasks and ticks that all processes of a mixed fleet try to run concurrently. */
  mixedFleetJobs: [10, 100],
  /** Workers that are killed, and workers that are stopped, in each sale under faults. */
  saleAccidents: [1, 2],
  /** Workers of a queue that go down in the middle of it, for each order of imports. */
  closedWorkers: [1, 10],
  /** Of the laboratory: how many processes contend, and how long each fault torments each store, in ms. */
  laboratoryProcesses: [2, 4],
  laboratoryMs: [700, 3_000],
  /** The same for the queue faults. An injection takes 4 to 7 s, and each run has at least one. */
  queueFaultProcesses: [3, 4],
  queueFaultMs: [700, 10_000],
} as const;

/** Whether all rounds are wanted: `npm run test:all`, or LOCKED_ALL_ROUNDS=1 before a single spec. */
export const isWhole = Boolean(process.env['LOCKED_ALL_ROUNDS']);

export function rounds(what: keyof typeof ROUNDS): number {
  return ROUNDS[what][isWhole ? 1 : 0];
}

/** How long a test of such rounds may take before it is taken to hang, in ms; `quick` is the limit with the default rounds. */
export function boundOfRounds(quick: number): number {
  return isWhole ? 5 * quick : quick;
}

/** Of everything random: the quick run always tests the same cases, the whole run new ones each time. */
export const SEED = isWhole ? randomInt(2 ** 31) : 1;

/** Random cases of a property, for fast-check: the quick run has a tenth of them. */
export function casesOf(all: number): { readonly numRuns: number; readonly seed: number } {
  return { numRuns: isWhole ? all : Math.ceil(all / 10), seed: SEED };
}

/** For cases that test nearly the same thing: the quick run takes only the first one. */
export function some<T>(all: readonly T[]): readonly T[] {
  return isWhole ? all : all.slice(0, 1);
}

/** For cases of which two specs, or two tests, take turns: each of them has half of the cases in the quick run. */
export function everySecond<T>(from: 0 | 1, all: readonly T[]): readonly T[] {
  return isWhole ? all : all.filter((_, i) => i % 2 === from);
}

/** For cases that run on each of several stores: in the quick run the store of this index has one of them, the next store another one. */
export function oneEach<T>(index: number, all: readonly T[]): readonly T[] {
  return isWhole ? all : all.slice(index % all.length, (index % all.length) + 1);
}

/** For `describeLockBackend` on a store whose rules are all checked in another spec: the quick run checks every third one. */
export function everyThird(from: 0 | 1 | 2, runner: SuiteRunner = { describe, it }): SuiteRunner {
  let rule = from;
  return {
    describe: runner.describe,
    it: (name, body) => (isWhole || rule++ % 3 === 0 ? runner.it(name, body) : undefined),
  };
}

/** For `describeLockBackend`: rules whose time passes in waiting, each on a store of its own, are checked side by side. */
export const AT_ONCE: SuiteRunner = { describe, it: it.concurrent };

/** Which cells of a matrix are run: all, or, in the quick run, each fault once, on the store that has the fewest so far. */
export function cellsOf<Fault, Store>(
  faults: readonly Fault[],
  stores: readonly Store[],
  applies: (fault: Fault, store: Store) => boolean,
  whole = isWhole,
): (fault: Fault, store: Store) => boolean {
  if (whole) return applies;
  const chosen = new Map<Store, Set<Fault>>(stores.map((store) => [store, new Set()]));
  const had = (store: Store): number => chosen.get(store)?.size ?? 0;
  for (const fault of faults) {
    const [first, ...others] = stores.filter((store) => applies(fault, store));
    if (first === undefined) continue;
    const rarest = others.reduce((best, store) => (had(store) < had(best) ? store : best), first);
    chosen.get(rarest)?.add(fault);
  }
  return (fault, store) => chosen.get(store)?.has(fault) ?? false;
}
