import { randomInt } from 'node:crypto';
import type { SuiteRunner } from '../../lib/testing/conformance/describe-lock-backend.js';

/**
 * The sizes of repeated tests: `[quick run, full run]`. The quick run is the default, and `npm run test:all` is the
 * full run.
 */
const ROUNDS = {
  /** Heartbeats of a claim that race its release. */
  claimHeartbeats: [10, 200],
  /** Processes that request one claim at the same time. */
  claimProcesses: [3, 20],
  /** Holders that are killed, per backend. */
  killedHolders: [3, 100],
  /** Leadership terms. Must be a multiple of 4. */
  terms: [8, 100],
  /** Ticks of jobs whose processes are killed and paused. */
  ticks: [14, 100],
  /** Cache expiries with many concurrent callers, and processes that are killed while they load a value. */
  expiries: [1, 20],
  killedLoaders: [1, 5],
  /** Failovers from one server to another. */
  failOvers: [2, 10],
  /** Lost replies per operation and backend. Must be a multiple of 10. */
  lostReplies: [10, 200],
  /** Processes that are paused for longer than their lease, per backend. */
  pausedHolders: [5, 50],
  /** Sessions whose holder is killed. */
  killedSessions: [3, 20],
  /** Replies that are corrupted in transit, per backend. */
  corruptedReplies: [60, 240],
  /** Lost replies in the SQL-specific spec. */
  lostSqlReplies: [4, 20],
  /** The step, in bytes, between the offsets at which a connection is cut. */
  bytesBetweenCuts: [7, 1],
  /** Grants that are pushed to a process while it is paused. */
  stalePushes: [8, 50],
  /** Random histories for the model test of the core, with a polled backend and with a queueing backend. */
  polledHistories: [500, 10_000],
  queuedHistories: [200, 2_000],
  /** Fenced transactions that race with a newer holder's write. Must be a multiple of 16. */
  fencedRuns: [64, 256],
  /** Seeds of the accounting test of fenced transactions, per client and database. */
  accountingSeeds: [1, 3],
  /** Seeds of the differential test of fenced transactions, per client and database. */
  differentialSeeds: [2, 20],
  /** Random histories for the model test against each real backend. */
  realHistories: [4, 20],
  /** Keys with 100 waiters each. */
  crowdedKeys: [20, 100],
  /** Cycles of acquiring, waiting, giving up and losing a lock, per backend. */
  leakCycles: [600, 5_000],
  /** Families of distinct keys that a backend might treat as equal. */
  keyFamilies: [40, 160],
  /** Runs in which other lock clients contend with nestjs-locked. */
  foreignRounds: [2, 10],
  /** How long processes contend, in seconds. */
  foreignSeconds: [3, 5],
  countingSeconds: [2, 4],
  /** The same, for tests that do not check fairness. */
  countingWithoutFairnessSeconds: [1, 4],
  fencedSeconds: [2, 8],
  /** Turns that every process of a mixed fleet must get in each lock mode. */
  mixedFleetTurns: [10, 100],
  /** Tasks and ticks that all processes of a mixed fleet try to run concurrently. */
  mixedFleetJobs: [10, 100],
  /** Workers that are killed, and workers that are paused, in each sale under faults. */
  saleFaults: [1, 2],
  /** BullMQ workers that shut down while their queue still has jobs, per order of module imports. */
  closedWorkers: [1, 10],
  /** Random module graphs that are started and closed. */
  moduleGraphs: [150, 600],
} as const;

/** Whether this is the full run: `npm run test:all`, or any run with LOCKED_ALL_ROUNDS=1. */
export const IS_FULL_RUN = Boolean(process.env['LOCKED_ALL_ROUNDS']);

export function rounds(name: keyof typeof ROUNDS): number {
  return ROUNDS[name][IS_FULL_RUN ? 1 : 0];
}

/** Returns the timeout of a test that uses `rounds()`, in ms. `quickMs` is its timeout in the quick run. */
export function timeoutForRounds(quickMs: number): number {
  return IS_FULL_RUN ? 5 * quickMs : quickMs;
}

const MAX_SEED = 2 ** 31 - 1;

/** Parses the value of LOCKED_SEED. Returns undefined if it is not set. */
export function parseSeed(text: string | undefined): number | undefined {
  if (text === undefined || text === '') return undefined;
  if (/^[1-9]\d*$/.test(text) && Number(text) <= MAX_SEED) return Number(text);
  throw new Error(`LOCKED_SEED must be an integer from 1 to ${MAX_SEED}, but it is ${JSON.stringify(text)}.`);
}

const FIXED_SEED = parseSeed(process.env['LOCKED_SEED']);

/**
 * The seed for all random tests. Unless LOCKED_SEED sets it, the quick run always tests the same cases, and the full
 * run new ones each time.
 */
export const SEED = FIXED_SEED ?? (IS_FULL_RUN ? randomInt(1, MAX_SEED + 1) : 1);
reportSeed(SEED);

/**
 * Returns the seed of the fault harness, which the failures of the current spec then report instead of `SEED`. Its default
 * is the same in every run, because the fault report publishes it.
 */
export function useHarnessSeed(): number {
  const seed = FIXED_SEED ?? 1;
  reportSeed(seed);
  return seed;
}

/** Sets the seed that jest/environment.mjs prints with each failure of the current spec. */
function reportSeed(seed: number): void {
  (globalThis as { seedInUse?: number }).seedInUse = seed;
}

/** Returns the environment for a child process that imports child-random.mjs. Each `index` gives other numbers. */
export function withChildSeed(index: number): NodeJS.ProcessEnv {
  return { ...process.env, LOCKED_CHILD_SEED: String(SEED + index) };
}

/** Returns the fast-check parameters for a property. The quick run has a tenth of the cases. */
export function propertyRuns(cases: number): { readonly numRuns: number; readonly seed: number } {
  return { numRuns: IS_FULL_RUN ? cases : Math.ceil(cases / 10), seed: SEED };
}

/** For cases that test nearly the same thing. The quick run takes only the first case. */
export function firstInQuickRun<T>(cases: readonly T[]): readonly T[] {
  return IS_FULL_RUN ? cases : cases.slice(0, 1);
}

/** For cases that two specs or tests share. In the quick run, each takes half of the cases. */
export function halfInQuickRun<T>(from: 0 | 1, cases: readonly T[]): readonly T[] {
  return IS_FULL_RUN ? cases : cases.filter((_, i) => i % 2 === from);
}

/**
 * For cases that run on several backends. In the quick run, each backend takes one case, selected by the backend's
 * index.
 */
export function oneInQuickRun<T>(index: number, cases: readonly T[]): readonly T[] {
  return IS_FULL_RUN ? cases : cases.slice(index % cases.length, (index % cases.length) + 1);
}

/**
 * A runner for `describeLockBackend` when another spec checks all rules on that backend. The quick run checks every
 * third rule.
 */
export function thirdInQuickRun(from: 0 | 1 | 2, runner: SuiteRunner = { describe, it }): SuiteRunner {
  let rule = from;
  return {
    describe: runner.describe,
    it: (name, body) => (IS_FULL_RUN || rule++ % 3 === 0 ? runner.it(name, body) : undefined),
  };
}

/**
 * A runner for `describeLockBackend` that checks rules concurrently. They mostly wait, and each has its own backend.
 */
export const CONCURRENT_RUNNER: SuiteRunner = { describe, it: it.concurrent };

/**
 * Selects the cells of a fault matrix to run. The full run takes all that apply. The quick run takes each fault once,
 * on the backend that has the fewest faults so far.
 */
export function selectMatrixCells<Fault, Backend>(
  faults: readonly Fault[],
  backends: readonly Backend[],
  applies: (fault: Fault, backend: Backend) => boolean,
  selectAll = IS_FULL_RUN,
): (fault: Fault, backend: Backend) => boolean {
  if (selectAll) return applies;
  const chosen = new Map<Backend, Set<Fault>>(backends.map((backend) => [backend, new Set()]));
  const faultCount = (backend: Backend): number => chosen.get(backend)?.size ?? 0;
  for (const fault of faults) {
    const [first, ...others] = backends.filter((backend) => applies(fault, backend));
    if (first === undefined) continue;
    const leastUsed = others.reduce(
      (best, backend) => (faultCount(backend) < faultCount(best) ? backend : best),
      first,
    );
    chosen.get(leastUsed)?.add(fault);
  }
  return (fault, backend) => chosen.get(backend)?.has(fault) ?? false;
}
