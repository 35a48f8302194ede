import type { Benchmark, Metrics } from '../support/benchmark.js';
import { summariseGrants, countGrantsPerWorker, listGrants } from '../support/grant-metrics.js';
import type { GrantLog } from '../support/workload.js';
import { assertLibraryGuarantee } from '../support/subject.js';
import { percentile } from '../support/statistics.js';
import { runProcesses } from './run-processes.js';
import { contendedCases, SETTINGS, uncontendedCases, type ZookeeperRun } from './cases.js';

const KEYS = 64;
const HOLD_MS = 2;

/**
 * Returns the time from each request of a worker to its next request, in µs. This covers the acquire and the release.
 */
function listCycleTimes(logs: readonly GrantLog[], workers: number): number[] {
  return logs.flatMap(({ worker, requested }) => {
    const byWorker = Array.from({ length: workers }, () => [] as number[]);
    worker.forEach((index, i) => byWorker[index]?.push(requested[i] ?? NaN));
    return byWorker.flatMap((times) => times.slice(1).map((at, i) => (at - (times[i] ?? NaN)) * 1000));
  });
}

const measureCycles =
  (workers: number): ZookeeperRun =>
  async (subject, { ms }) => {
    const logs = await runProcesses(subject, { processes: 1, workers, ms, ownKeys: true });
    const micros = listCycleTimes(logs, workers);
    const metrics = { 'p50 µs': percentile(micros, 50), 'p99 µs': percentile(micros, 99) };
    const rate = { 'pairs/s': micros.length / (ms / 1000) };
    return workers === 1 ? { ...metrics, ...rate } : { ...rate, ...metrics };
  };

const measureContention =
  (processes: number, workers: number): ZookeeperRun =>
  async (subject, { ms }) => {
    const logs = await runProcesses(subject, { processes, workers, ms });
    const starved = countGrantsPerWorker(logs, workers).filter((grants) => grants === 0).length;
    assertLibraryGuarantee('a worker was starved', starved, subject);
    return { ...summariseGrants(logs, { workers, ms }), ...toHandoffMetrics(logs), starved };
  };

function toHandoffMetrics(logs: readonly GrantLog[]): Metrics {
  const micros = listGrants(logs).flatMap(({ process, worker, granted }, i, grants) => {
    const previous = grants[i - 1];
    const holderChanged = previous && (previous.process !== process || previous.worker !== worker);
    return holderChanged ? [(granted - previous.released) * 1000] : [];
  });
  return { 'handoff p50 µs': percentile(micros, 50) };
}

const measureHandoff: ZookeeperRun = async (subject, { ms }) => {
  const logs = await runProcesses(subject, { processes: 2, workers: 1, ms, holdMs: HOLD_MS });
  return toHandoffMetrics(logs);
};

export const zookeeperBenchmarks: Readonly<Record<string, Benchmark>> = {
  'zookeeper-uncontended': {
    name: 'ZooKeeper, one process, one uncontended key',
    settings: SETTINGS,
    better: 'less',
    cases: uncontendedCases(measureCycles(1)),
  },
  'zookeeper-distinct': {
    name: `ZooKeeper, one process, ${String(KEYS)} keys, one worker per key`,
    settings: SETTINGS,
    better: 'more',
    cases: uncontendedCases(measureCycles(KEYS)),
  },
  'zookeeper-one-process': {
    name: 'ZooKeeper, one key, 1 process × 100 workers',
    settings: `empty critical section; ${SETTINGS}; checks mutual exclusion and increasing tokens`,
    better: 'more',
    cases: contendedCases(measureContention(1, 100)),
  },
  'zookeeper-contended': {
    name: 'ZooKeeper, one key, 4 processes × 25 workers',
    settings: `empty critical section; ${SETTINGS}; checks mutual exclusion and increasing tokens`,
    better: 'more',
    cases: contendedCases(measureContention(4, 25)),
  },
  'zookeeper-hand-off': {
    name: 'ZooKeeper, handoff of one key between processes, 2 processes × 1 worker',
    settings: `held ${String(HOLD_MS)} ms; from just before the release to the grant in the other process; ${SETTINGS}`,
    better: 'less',
    cases: uncontendedCases(measureHandoff),
  },
};
