import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Benchmark, Metrics, Measure, Scale } from './support/benchmark.js';
import { runInChild } from './support/child.js';
import { summariseGrants, countExclusionViolations } from './support/grant-metrics.js';
import { StartBarrier } from './support/start-barrier.js';
import { dropWarmUp, WORKLOAD_WARM_UP_MS } from './support/warm-up.js';
import { barePairs, runWorkers, lockedPairs } from './sqlite.work.js';

const PROCESSES = 4;
const WORKERS = 25;

async function withTemporaryFile<T>(work: (file: string) => Promise<T>): Promise<T> {
  const folder = await mkdtemp(join(tmpdir(), 'nestjs-locked-bench-'));
  try {
    return await work(join(folder, 'locks.db'));
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

const measureBare: Measure = ({ ms }) =>
  withTemporaryFile((file) => runInChild('sqlite.work', barePairs, { file, ms }));
const measureLocked: Measure = ({ ms }) =>
  withTemporaryFile((file) => runInChild('sqlite.work', lockedPairs, { file, ms }));

async function measureBareRate(scale: Scale): Promise<Metrics> {
  const { 'pairs/s': rate = NaN } = await measureBare(scale);
  return { 'grants/s': rate };
}

async function measureContention({ ms }: Scale): Promise<Metrics> {
  return await withTemporaryFile(async (file) => {
    const input = { file, key: 'key', ms: WORKLOAD_WARM_UP_MS + ms, workers: WORKERS };
    const barrier = new StartBarrier(PROCESSES);
    const results = await Promise.all(
      Array.from({ length: PROCESSES }, () => runInChild('sqlite.work', runWorkers, input, barrier)),
    );
    const logs = results.map(({ log }) => log);
    if (countExclusionViolations(logs) > 0) throw new Error('Two workers held the lock concurrently.');
    const grants = logs.reduce((sum, { granted }) => sum + granted.length, 0);
    const statements = results.reduce((sum, result) => sum + result.statements, 0);
    return { ...summariseGrants(dropWarmUp(logs), { workers: WORKERS, ms }), 'statements/grant': statements / grants };
  });
}

export const sqliteUncontended: Benchmark = {
  name: 'SQLite, one process, one uncontended key',
  settings: 'the same table, WAL, synchronous = NORMAL, file in the temporary folder',
  cases: {
    'bare INSERT + DELETE': measureBare,
    'acquire + release': measureLocked,
  },
};

export const sqliteContended: Benchmark = {
  name: `SQLite, one key, ${String(PROCESSES)} processes × ${String(WORKERS)} workers, empty critical section`,
  settings: 'WAL, synchronous = NORMAL; default local handover: 64 turns, 25 ms; statements counted in the driver',
  cases: { 'bare INSERT + DELETE, 1 process': measureBareRate, 'acquire + release': measureContention },
};
