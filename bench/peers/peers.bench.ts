import type { Benchmark, Metrics, Scale } from '../support/benchmark.js';
import { countGrantsPerWorker, listGrants, summariseGrants } from '../support/grant-metrics.js';
import { percentile } from '../support/statistics.js';
import { assertLibraryGuarantee, CONTROL, NESTJS_LOCKED } from '../support/subject.js';
import { dropWarmUp, WORKLOAD_WARM_UP_MS } from '../support/warm-up.js';
import type { GrantLog } from '../support/workload.js';
import { JAVA_WARM_UP_MS } from './java-clients.js';
import { type PeerGroup, REDIS_PEERS, ZOOKEEPER_PEERS } from './peer-groups.js';
import { type PeerSubject, runProcesses } from './run-processes.js';

const KEYS = 64;
const HOLD_MS = 2;

type Run = (group: PeerGroup, subject: PeerSubject, scale: Scale) => Promise<Metrics>;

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
  (workers: number): Run =>
  async (group, subject, { ms }) => {
    const size = { processes: 1, workers, ms: WORKLOAD_WARM_UP_MS + ms, ownKeys: true };
    const micros = listCycleTimes(dropWarmUp(await runProcesses(group, subject, size)), workers);
    const metrics = { 'p50 µs': percentile(micros, 50), 'p99 µs': percentile(micros, 99) };
    const rate = { 'pairs/s': micros.length / (ms / 1000) };
    return workers === 1 ? { ...metrics, ...rate } : { ...rate, ...metrics };
  };

const measureContention =
  (processes: number, workers: number): Run =>
  async (group, subject, { ms }) => {
    const logs = await runProcesses(group, subject, { processes, workers, ms: WORKLOAD_WARM_UP_MS + ms });
    const starved = countGrantsPerWorker(logs, workers).filter((grants) => grants === 0).length;
    assertLibraryGuarantee('a worker was starved', starved, subject);
    const warm = dropWarmUp(logs);
    return { ...summariseGrants(warm, { workers, ms }), ...toHandoffMetrics(warm), starved };
  };

function toHandoffMetrics(logs: readonly GrantLog[]): Metrics {
  const micros = listGrants(logs).flatMap(({ process, worker, granted }, i, grants) => {
    const previous = grants[i - 1];
    const holderChanged = previous && (previous.process !== process || previous.worker !== worker);
    return holderChanged ? [(granted - previous.released) * 1000] : [];
  });
  return { 'handoff p50 µs': percentile(micros, 50) };
}

const measureHandoff: Run = async (group, subject, { ms }) =>
  toHandoffMetrics(await runProcesses(group, subject, { processes: 2, workers: 1, ms, holdMs: HOLD_MS }));

function createBenchmarks(prefix: string, group: PeerGroup): Record<string, Benchmark> {
  // None of these libraries polls, so the retry interval has no effect.
  const locked: PeerSubject = { module: group.module, retryMs: 0 };
  const subjects: Record<string, PeerSubject> = {
    ...Object.fromEntries(
      Object.entries(group.peers).map(([name, peer]) => [name, { module: name, retryMs: 0, peer }]),
    ),
    [NESTJS_LOCKED]: locked,
  };
  const contenders: Record<string, PeerSubject> = {
    ...subjects,
    [`${NESTJS_LOCKED}, handover off`]: { ...locked, handOver: false },
    'no lock': { module: CONTROL, retryMs: 0 },
  };
  const create = (name: string, run: Run, cases: Record<string, PeerSubject>): Benchmark => ({
    name: `${group.backend}, ${name}`,
    settings: `${group.settings}; a thread per worker; each JVM warms up for at least ${String(JAVA_WARM_UP_MS / 1000)} s`,
    cases: Object.fromEntries(
      Object.entries(cases).map(([label, subject]) => [label, (scale: Scale) => run(group, subject, scale)]),
    ),
  });
  const handoff = `handoff between 2 processes × 1 worker, of a key that is held for ${String(HOLD_MS)} ms`;
  return {
    [`${prefix}-uncontended`]: create('one process, one uncontended key', measureCycles(1), subjects),
    [`${prefix}-distinct`]: create(`one process, ${String(KEYS)} workers, one key each`, measureCycles(KEYS), subjects),
    [`${prefix}-one-process`]: create('one key, 1 process × 100 workers', measureContention(1, 100), contenders),
    [`${prefix}-contended`]: create('one key, 4 processes × 25 workers', measureContention(4, 25), contenders),
    [`${prefix}-hand-off`]: create(handoff, measureHandoff, subjects),
  };
}

/** The comparisons with lock libraries in other languages. */
export const peerBenchmarks = {
  ...createBenchmarks('redisson', REDIS_PEERS),
  ...createBenchmarks('zookeeper', ZOOKEEPER_PEERS),
};
