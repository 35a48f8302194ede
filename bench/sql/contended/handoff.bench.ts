import type { SqlEngine } from '../../../test/support/servers/sql-engines.js';
import type { Benchmark, Metrics, Measure } from '../../support/benchmark.js';
import { runInChild } from '../../support/child.js';
import { listGrants } from '../../support/grant-metrics.js';
import { StartBarrier } from '../../support/start-barrier.js';
import { percentile } from '../../support/statistics.js';
import { runProcesses } from '../support/run-processes.js';
import { contendedCases, type SqlRun, ENGINE_NAMES } from '../support/cases.js';
import { timeRoundTrips, listen, notify } from './handoff.work.js';
import { withSqlServer } from '../support/with-sql-server.js';

/** Long enough for the other process to request the key again and start waiting. */
const HOLD_MS = 2;

const measureNotify: Measure = ({ ms }) =>
  withSqlServer('postgres', async (url) => {
    const input = { url, ms, intervalMs: HOLD_MS };
    const barrier = new StartBarrier(2);
    const [delays] = await Promise.all([
      runInChild('sql/contended/handoff.work', listen, input, barrier),
      runInChild('sql/contended/handoff.work', notify, input, barrier),
    ]);
    return toDelayMetrics(delays);
  });

const measureRoundTrip: Measure = ({ ms }) =>
  withSqlServer('mariadb', async (url) =>
    toDelayMetrics(await runInChild('sql/contended/handoff.work', timeRoundTrips, { url, ms, intervalMs: HOLD_MS })),
  );

const BASELINES: Readonly<Record<SqlEngine, Benchmark['cases']>> = {
  postgres: { 'a bare NOTIFY → notification': measureNotify },
  // MariaDB has no notifications, so its baseline is one round trip.
  mariadb: { 'a bare SELECT 1': measureRoundTrip },
};

const measureHandoff: SqlRun = async (engine, subject, { ms }) => {
  const size = { processes: 2, workers: 1, ms, holdMs: HOLD_MS };
  const { logs, statementsPerGrant } = await runProcesses(engine, subject, size);
  const grants = listGrants(logs);
  const delays = grants.flatMap(({ process, granted }, i) => {
    const previous = grants[i - 1];
    return previous && previous.process !== process ? granted - previous.released : [];
  });
  return { ...toDelayMetrics(delays), 'statements/grant': statementsPerGrant };
};

function toDelayMetrics(delaysMs: readonly number[]): Metrics {
  const micros = delaysMs.map((delay) => delay * 1000);
  return { 'p50 µs': percentile(micros, 50), 'p99 µs': percentile(micros, 99), handoffs: micros.length };
}

export function sqlHandoff(engine: SqlEngine): Benchmark {
  return {
    name: `${ENGINE_NAMES[engine]}, handoff of one key between processes, 2 processes × 1 worker`,
    settings:
      `held ${String(HOLD_MS)} ms; from just before the release to the grant in the other process; ` +
      'Verrou at the best of 1, 10 and 50 ms',
    better: 'less',
    cases: { ...BASELINES[engine], ...contendedCases(engine, measureHandoff) },
  };
}
