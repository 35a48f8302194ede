import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { FakeWallClock } from '../../support/servers/fake-wall-clock.js';
import { createSeededRandom } from '../../support/random.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { check } from './checker/check.js';
import type { Stats } from './checker/stats.js';
import type { Violation } from './checker/rule.js';
import { ineffectivePauses } from './checker/coverage.rule.js';
import { FinalChecks } from './final-checks.js';
import { type Fault, type FaultContext, withOverrides } from './faults/fault.js';
import { IN_MEMORY } from '../../support/servers/in-memory.js';
import { readHistory } from './history/read-history.js';
import type { RunningBackend } from './backends/backend-kind.js';
import { recordDisruptions } from './backends/record-disruptions.js';
import { watchQueues } from './backends/watch-queues.js';
import { FULL_RUN_SIZE } from './run-size.js';
import type { Scenario } from './workload/worker-config.js';
import { WorkerPool } from './workload/worker-pool.js';
import type { CpuWatchers } from './workload/cpu-watchers.js';
import { watchClocks } from './workload/monitor-process.js';

const CALLERS = 2;
/** The longest life of a queue entry on a compare-and-swap backend, which does not depend on the lease. */
const MAX_WAITER_TTL_MS = 10_000;
const DEFAULT_SCENARIOS: readonly Scenario[] = [
  'plain',
  'plain',
  'plain',
  'tries',
  'aborts',
  'reads',
  'reads',
  'permits',
];
const LONG_WORK_RATIO = 0.1;
/**
 * Queue runs have more callers, so that a process usually waits for both keys. Their work is short unless a fault
 * prolongs it.
 */
const QUEUE_WORKLOAD = { callers: 4, longWorkRatio: 0 };

export interface RunOptions {
  readonly backend: RunningBackend;
  readonly fault: Fault;
  readonly cpuWatchers: CpuWatchers;
  readonly seed: number;
  /** How long the fault is injected. Default: as in the full run. */
  readonly ms?: number | undefined;
  /** The number of worker processes. Default: as in the full run. */
  readonly processes?: number | undefined;
  /** Default: the lease of the fault, or of the backend. */
  readonly leaseMs?: number | undefined;
  onProgress?(elapsedMs: number, grants: number): void;
}

/** The settings of one run, with all defaults applied. */
export interface RunSettings {
  /** The name of the backend. The field is named as in docs/reference/faults.json. */
  readonly store: string;
  readonly fault: string;
  readonly seed: number;
  readonly ms: number;
  readonly processes: number;
  readonly leaseMs: number;
  /** Whether this backend cannot satisfy some rule under this fault. */
  readonly hasKnownLimit: boolean;
}

/** The result of one run. */
export interface Run extends RunSettings, Stats {
  /** The folder with the history. It is only kept if a rule was violated. */
  readonly folder: string;
  readonly violations: readonly Violation[];
  /** The violations within the known limit. */
  readonly excused: readonly Violation[];
  /** Timing checks that only passed because of a measured stall. Runs are never repeated. */
  readonly stallExcuses: number;
  /**
   * Lost updates of the plain and the fenced registers: acknowledged writes that were overwritten without being read.
   */
  readonly plainLost: number;
  readonly fencedLost: number;
  /** Reads and writes that the fenced registers rejected because of a stale token. */
  readonly staleRefused: number;
}

export function getRunSettings(options: RunOptions): RunSettings {
  const { seed, ms, processes, leaseMs } = options;
  const { kind } = options.backend;
  const fault = withOverrides(options.fault, kind);
  const size = FULL_RUN_SIZE(fault, kind);
  return {
    ...{ store: kind.name, fault: fault.id, seed, hasKnownLimit: fault.excuses?.(kind) !== undefined },
    ms: ms ?? size.ms,
    processes: processes ?? size.processes,
    leaseMs: leaseMs ?? fault.leaseMs?.(kind) ?? kind.leaseMs,
  };
}

/** Injects one fault repeatedly while several processes compete for two keys, and then checks the recorded history. */
export async function runFault(options: RunOptions): Promise<Run> {
  const { backend } = options;
  const fault = withOverrides(options.fault, backend.kind);
  const settings = getRunSettings(options);
  const { seed, ms, processes, leaseMs } = settings;
  const folder = await mkdtemp(join(IN_MEMORY, 'nestjs-locked-harness-'));
  const random = createSeededRandom(seed);
  const url = backend.url(leaseMs);
  const proxies = backend.kind.hasProxy ? await Promise.all(repeat(processes, () => TcpProxy.start(url))) : [];
  const keys = ['a', 'b'].map((name) => `${fault.id}-${seed}-${name}`);
  const clocks = fault.ownClocks
    ? await Promise.all(repeat(processes, (i) => FakeWallClock.create(join(folder, `clock-${i}`))))
    : [];
  const { usesQueue = false, keepsLeases = false } = fault;
  const { callers, longWorkRatio } = usesQueue ? QUEUE_WORKLOAD : { callers: CALLERS, longWorkRatio: LONG_WORK_RATIO };
  const found: Violation[] = [];
  const finalChecks = new FinalChecks();
  let pool: WorkerPool | undefined;
  let unwatch: (() => void) | undefined;
  try {
    pool = await WorkerPool.start({
      config: { leaseMs, waitMs: 5 * leaseMs, keys, callers },
      profile: { scenarios: fault.scenarios ?? DEFAULT_SCENARIOS, longWorkRatio },
      ...{ processes, folder, seed, getUrl: (slot) => proxies[slot]?.url ?? url },
      getEnvironment: (slot) => clocks[slot]?.environment ?? {},
    });
    unwatch = watchClocks(pool.recorder);
    const context = createFaultContext({
      backend: recordDisruptions(backend, pool.recorder),
      pool,
      proxies,
      random,
      leaseMs,
      clocks,
    });
    const queues = usesQueue ? watchQueues(backend, keys, pool) : undefined;
    try {
      await queues?.warmUp();
      await injectRepeatedly(context, { ...options, fault }, ms);
    } finally {
      await queues?.stop();
    }
    // End the faults that scenarios cause, and stop the long work: a long hold would legitimately delay the recovery.
    pool.setProfile({ scenarios: DEFAULT_SCENARIOS, longWorkRatio: 0 });
    found.push(...(await finalChecks.checkRecovery(pool, keys, usesQueue ? leaseMs : 0)));
    // The residue check cannot tell the queue entry of a crashed worker from one that close() has left behind.
    if (backend.kind.usesCompareAndSwap && pool.hadCrash) await sleep(MAX_WAITER_TTL_MS);
    found.push(...(await finalChecks.checkShutdown(pool)));
    found.push(...(await finalChecks.checkResidue(backend, leaseMs, fault.id)));
  } finally {
    await pool?.kill();
    await options.cpuWatchers.copyHistoryTo(folder);
    unwatch?.();
    pool?.recorder.close();
    await Promise.all(proxies.map((proxy) => proxy.close()));
  }
  found.push(...checkRegisters(pool));
  const { violations, excused, stallExcuses, stats } = check(await readHistory(folder), {
    ...{ leaseMs, isHarmless: fault.isHarmless ?? false, blocksLoops: fault.blocksLoops ?? false },
    ...{ usesQueue, keepsLeases, excuse: fault.excuses?.(backend.kind), found },
    ...{ starvesWorkers: fault.starvesWorkers ?? false, stallExcuses: finalChecks.stallExcuses },
    isEvidence: (event) => fault.isEvidence?.(event) ?? false,
  });
  const { staleRefused } = pool.registers;
  const lost = { plainLost: pool.registers.lost('plain'), fencedLost: pool.registers.lost('fenced') };
  const coverageViolations = fault.pausesHolders ? ineffectivePauses({ ...stats, ...lost, staleRefused }) : [];
  const run: Run = {
    ...{ ...settings, folder, ...stats },
    ...{ violations: [...violations, ...coverageViolations], excused, stallExcuses, ...lost, staleRefused },
  };
  await cleanUpHistory(folder, run);
  return run;
}

/** Injects the fault repeatedly, with short breaks, until the time is up. Each injection undoes its own fault. */
async function injectRepeatedly(context: FaultContext, { fault, onProgress }: RunOptions, ms: number): Promise<void> {
  const { recorder, registers } = context.pool;
  const started = performance.now();
  // Queue runs have a long lease, but their breaks are as short as in the other runs.
  const scale = fault.usesQueue ? context.backend.kind.leaseMs / context.leaseMs : 1;
  await context.waitLeases(0.5 * scale, scale);
  do {
    onProgress?.(performance.now() - started, registers.countAllReads());
    recorder.add({ op: 'fault', phase: 'begin', fault: fault.id });
    const hits = await fault.inject(context);
    recorder.add({ op: 'fault', phase: 'end', fault: fault.id, hits });
    await context.waitLeases(0.1 * scale, 0.6 * scale);
  } while (performance.now() - started < ms);
}

function createFaultContext(parts: Omit<FaultContext, 'waitLeases' | 'pick' | 'pickSlot'>): FaultContext {
  const { random, leaseMs, pool } = parts;
  return {
    ...parts,
    waitLeases: (from, to = from) => sleep(leaseMs * (from + (to - from) * random())),
    pick: <T>(list: readonly T[]) => list[Math.floor(random() * list.length)] as T,
    pickSlot: () => Math.floor(random() * pool.size),
  };
}

/** Checks that the fenced registers lost no acknowledged write. */
function checkRegisters({ registers }: WorkerPool): Violation[] {
  const lost = registers.lost('fenced');
  return lost === 0 ? [] : [{ rule: 'register', description: `the fenced registers lost ${lost} acknowledged writes` }];
}

function repeat<T>(length: number, make: (i: number) => T): T[] {
  return Array.from({ length }, (_, i) => make(i));
}

/** Deletes the history, unless the run violated a rule and the history is needed for debugging. */
async function cleanUpHistory(folder: string, { violations }: Run): Promise<void> {
  if (violations.length === 0) await rm(folder, { recursive: true, force: true });
  else await mkdir(folder, { recursive: true });
}
