import type { SqlEngine } from '../../test/support/servers/sql-engines.js';
import type { Bench, Figures, Measure } from '../support/bench.js';
import { inChild } from '../support/child.js';
import { holdsOf } from '../support/crowd.figures.js';
import { StartingLine } from '../support/starting-line.js';
import { percentile } from '../support/statistics.js';
import { crowds } from './crowds.js';
import { contendedField, type SqlRun, TITLES } from './field.js';
import { askNothing, listen, notify } from './hand-off.work.js';
import { onSql } from './on-sql.js';

/** Long enough for the other process to request the key again and start waiting. */
const HOLD_MS = 2;

const measureNotify: Measure = ({ ms }) =>
  onSql('postgres', async (url) => {
    const input = { url, ms, everyMs: HOLD_MS };
    const line = new StartingLine(2);
    const [delays] = await Promise.all([
      inChild('sql/hand-off.work', listen, input, line),
      inChild('sql/hand-off.work', notify, input, line),
    ]);
    return toDelayMetrics(delays);
  });

const measureRoundTrip: Measure = ({ ms }) =>
  onSql('mariadb', async (url) =>
    toDelayMetrics(await inChild('sql/hand-off.work', askNothing, { url, ms, everyMs: HOLD_MS })),
  );

const BASELINES: Readonly<Record<SqlEngine, Bench['contestants']>> = {
  postgres: { 'a bare NOTIFY → notification': measureNotify },
  // MariaDB has no notifications, so its baseline is one round trip.
  mariadb: { 'a bare SELECT 1': measureRoundTrip },
};

const measureHandoff: SqlRun = async (engine, entrant, { ms }) => {
  const size = { processes: 2, workers: 1, ms, holdMs: HOLD_MS };
  const { logs, statementsPerGrant } = await crowds(engine, entrant, size);
  const holds = holdsOf(logs);
  const delays = holds.flatMap(({ process, granted }, i) => {
    const previous = holds[i - 1];
    return previous && previous.process !== process ? granted - previous.released : [];
  });
  return { ...toDelayMetrics(delays), 'statements/grant': statementsPerGrant };
};

function toDelayMetrics(delaysMs: readonly number[]): Figures {
  const micros = delaysMs.map((delay) => delay * 1000);
  return { 'p50 µs': percentile(micros, 50), 'p99 µs': percentile(micros, 99), handoffs: micros.length };
}

export function sqlHandOff(engine: SqlEngine): Bench {
  return {
    name: `${TITLES[engine]}, handoff of one key between processes, 2 processes × 1 worker`,
    settings:
      `held ${String(HOLD_MS)} ms; from just before the release to the grant in the other process; ` +
      'Verrou at the best of 1, 10 and 50 ms',
    better: 'less',
    contestants: { ...BASELINES[engine], ...contendedField(engine, measureHandoff) },
  };
}
