import type { SqlEngine } from '../../test/support/servers/sql-engines.js';
import type { Bench, Figures, Measure, Scale, Variants } from '../support/bench.js';
import { CONTROL, type Entrant, OURS } from '../support/entrant.js';

/** Measures one subject on a server of the given engine. */
export type SqlRun = (engine: SqlEngine, entrant: Entrant, scale: Scale) => Promise<Figures>;

export const TITLES: Readonly<Record<SqlEngine, string>> = { postgres: 'PostgreSQL', mariadb: 'MariaDB' };
export const SESSION_LOCKS: Readonly<Record<SqlEngine, string>> = {
  postgres: 'pg_advisory_lock',
  mariadb: 'GET_LOCK',
};
const LOCKED = `sql/${OURS}`;
const RETRY_MS = [1, 10, 50];
/** The retry interval for cases in which it has no effect. */
const UNUSED_RETRY_MS = 10;

/** Creates the cases of an uncontended benchmark. The keys of `setups` are the row labels of the result table. */
export function uncontendedField(
  engine: SqlEngine,
  run: SqlRun,
  setups: Readonly<Record<string, Omit<Entrant, 'retryMs'>>>,
): Bench['contestants'] {
  return Object.fromEntries(
    Object.entries(setups).map(([name, entrant]) => [
      name,
      createCase(engine, run, { retryMs: UNUSED_RETRY_MS, ...entrant }),
    ]),
  );
}

/**
 * The cases of contended benchmarks: the server's advisory locks, Verrou at each retry interval, nestjs-locked with and
 * without local handover, and the negative control.
 */
export function contendedField(engine: SqlEngine, run: SqlRun): Bench['contestants'] {
  const verrou: Variants = Object.fromEntries(
    RETRY_MS.map((retryMs) => [`${String(retryMs)} ms`, createCase(engine, run, { module: 'sql/verrou', retryMs })]),
  );
  return {
    [SESSION_LOCKS[engine]]: createCase(engine, run, { module: 'sql/session-lock', retryMs: UNUSED_RETRY_MS }),
    'Verrou (Knex)': verrou,
    [OURS]: createCase(engine, run, { module: LOCKED, retryMs: UNUSED_RETRY_MS }),
    [`${OURS}, handover off`]: createCase(engine, run, { module: LOCKED, retryMs: UNUSED_RETRY_MS, handOver: false }),
    'no lock': createCase(engine, run, { module: CONTROL, retryMs: UNUSED_RETRY_MS }),
  };
}

function createCase(engine: SqlEngine, run: SqlRun, entrant: Entrant): Measure {
  return (scale) => run(engine, entrant, scale);
}
