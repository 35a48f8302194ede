import type { Bench, Figures } from '../support/bench.js';
import { crowdFigures, grantsOf, holdsOf } from '../support/crowd.figures.js';
import type { CrowdLog } from '../support/crowd.js';
import { weMustNot } from '../support/entrant.js';
import { percentile } from '../support/statistics.js';
import { crowds } from './crowds.js';
import { contendedField, SETTINGS, uncontendedField, type ZookeeperRun } from './field.js';

const KEYS = 64;
const HOLD_MS = 2;

/**
 * Returns the time from each request of a worker to its next request, in µs. This covers the acquire and the release.
 */
function listCycleTimes(logs: readonly CrowdLog[], workers: number): number[] {
  return logs.flatMap(({ worker, asked }) => {
    const byWorker = Array.from({ length: workers }, () => [] as number[]);
    worker.forEach((index, i) => byWorker[index]?.push(asked[i] ?? NaN));
    return byWorker.flatMap((times) => times.slice(1).map((at, i) => (at - (times[i] ?? NaN)) * 1000));
  });
}

const measureCycles =
  (workers: number): ZookeeperRun =>
  async (entrant, { ms }) => {
    const logs = await crowds(entrant, { processes: 1, workers, ms, ownKeys: true });
    const micros = listCycleTimes(logs, workers);
    const figures = { 'p50 µs': percentile(micros, 50), 'p99 µs': percentile(micros, 99) };
    const rate = { 'pairs/s': micros.length / (ms / 1000) };
    return workers === 1 ? { ...figures, ...rate } : { ...rate, ...figures };
  };

const measureContention =
  (processes: number, workers: number): ZookeeperRun =>
  async (entrant, { ms }) => {
    const logs = await crowds(entrant, { processes, workers, ms });
    const starved = grantsOf(logs, workers).filter((grants) => grants === 0).length;
    weMustNot('a worker was starved', starved, entrant);
    return { ...crowdFigures(logs, { workers, ms }), ...toHandoffMetrics(logs), starved };
  };

function toHandoffMetrics(logs: readonly CrowdLog[]): Figures {
  const micros = holdsOf(logs).flatMap(({ process, worker, granted }, i, holds) => {
    const previous = holds[i - 1];
    const holderChanged = previous && (previous.process !== process || previous.worker !== worker);
    return holderChanged ? [(granted - previous.released) * 1000] : [];
  });
  return { 'handoff p50 µs': percentile(micros, 50) };
}

const measureHandoff: ZookeeperRun = async (entrant, { ms }) => {
  const logs = await crowds(entrant, { processes: 2, workers: 1, ms, holdMs: HOLD_MS });
  return toHandoffMetrics(logs);
};

export const zookeeperBenches: Readonly<Record<string, Bench>> = {
  'zookeeper-uncontended': {
    name: 'ZooKeeper, one process, one uncontended key',
    settings: SETTINGS,
    better: 'less',
    contestants: uncontendedField(measureCycles(1)),
  },
  'zookeeper-distinct': {
    name: `ZooKeeper, one process, ${String(KEYS)} keys, one worker per key`,
    settings: SETTINGS,
    better: 'more',
    contestants: uncontendedField(measureCycles(KEYS)),
  },
  'zookeeper-one-process': {
    name: 'ZooKeeper, one key, 1 process × 100 workers',
    settings: `empty critical section; ${SETTINGS}; checks mutual exclusion and increasing tokens`,
    better: 'more',
    contestants: contendedField(measureContention(1, 100)),
  },
  'zookeeper-contended': {
    name: 'ZooKeeper, one key, 4 processes × 25 workers',
    settings: `empty critical section; ${SETTINGS}; checks mutual exclusion and increasing tokens`,
    better: 'more',
    contestants: contendedField(measureContention(4, 25)),
  },
  'zookeeper-hand-off': {
    name: 'ZooKeeper, handoff of one key between processes, 2 processes × 1 worker',
    settings: `held ${String(HOLD_MS)} ms; from just before the release to the grant in the other process; ${SETTINGS}`,
    better: 'less',
    contestants: uncontendedField(measureHandoff),
  },
};
