import type { Benchmark, Metrics, Scale } from '../../support/benchmark.js';
import { runInChild } from '../../support/child.js';
import { listGrants } from '../../support/grant-metrics.js';
import { StartBarrier } from '../../support/start-barrier.js';
import { percentile } from '../../support/statistics.js';
import { runProcesses } from '../support/run-processes.js';
import { contendedCases, PEER_SETTINGS, type Run } from '../support/cases.js';
import { publish, subscribe } from './handoff.work.js';
import { withRedis } from '../support/with-redis.js';

/** Long enough for the other process to request the key again and start waiting. */
const HOLD_MS = 2;

const measurePubSub = async ({ ms }: Scale, byScript = false): Promise<Metrics> =>
  await withRedis(async ({ url }) => {
    const input = { url, ms, intervalMs: HOLD_MS, byScript };
    const barrier = new StartBarrier(2);
    const [delays] = await Promise.all([
      runInChild('redis/contended/handoff.work', subscribe, input, barrier),
      runInChild('redis/contended/handoff.work', publish, input, barrier),
    ]);
    return toDelayMetrics(delays);
  });

const measureHandoff: Run = async (subject, { ms }) => {
  const { logs } = await runProcesses(subject, { processes: [1, 1], ms, holdMs: HOLD_MS });
  const grants = listGrants(logs);
  const delays = grants.flatMap(({ process, granted }, i) => {
    const previous = grants[i - 1];
    return previous && previous.process !== process ? granted - previous.released : [];
  });
  return toDelayMetrics(delays);
};

function toDelayMetrics(delaysMs: readonly number[]): Metrics {
  const micros = delaysMs.map((delay) => delay * 1000);
  return { 'p50 µs': percentile(micros, 50), 'p99 µs': percentile(micros, 99), handoffs: micros.length };
}

export const redisHandoff: Benchmark = {
  name: 'Redis, handoff of one key between processes, 2 processes × 1 worker',
  settings: `held ${String(HOLD_MS)} ms; from just before the release to the grant in the other process; ${PEER_SETTINGS}`,
  better: 'less',
  cases: {
    'a bare PUBLISH → message': (scale) => measurePubSub(scale),
    'a PUBLISH from a minimal handoff script': (scale) => measurePubSub(scale, true),
    ...contendedCases(measureHandoff),
  },
};
