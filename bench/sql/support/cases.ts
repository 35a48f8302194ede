import type { SqlEngine } from '../../../test/support/servers/sql-engines.js';
import type { Benchmark, Metrics, Measure, Scale, Variants } from '../../support/benchmark.js';
import { CONTROL, type Subject, NESTJS_LOCKED } from '../../support/subject.js';

/** Measures one subject on a server of the given engine. */
export type SqlRun = (engine: SqlEngine, subject: Subject, scale: Scale) => Promise<Metrics>;

export const ENGINE_NAMES: Readonly<Record<SqlEngine, string>> = { postgres: 'PostgreSQL', mariadb: 'MariaDB' };
export const SESSION_LOCKS: Readonly<Record<SqlEngine, string>> = {
  postgres: 'pg_advisory_lock',
  mariadb: 'GET_LOCK',
};
const LOCKED = `sql/${NESTJS_LOCKED}`;
const RETRY_MS = [1, 10, 50];
/** The retry interval for cases in which it has no effect. */
const UNUSED_RETRY_MS = 10;

/** Creates the cases of an uncontended benchmark. The keys of `setups` are the row labels of the result table. */
export function uncontendedCases(
  engine: SqlEngine,
  run: SqlRun,
  setups: Readonly<Record<string, Omit<Subject, 'retryMs'>>>,
): Benchmark['cases'] {
  return Object.fromEntries(
    Object.entries(setups).map(([name, subject]) => [
      name,
      createCase(engine, run, { retryMs: UNUSED_RETRY_MS, ...subject }),
    ]),
  );
}

/**
 * The cases of contended benchmarks: the server's advisory locks, Verrou at each retry interval, nestjs-locked with and
 * without local handover, and the negative control.
 */
export function contendedCases(engine: SqlEngine, run: SqlRun): Benchmark['cases'] {
  const verrou: Variants = Object.fromEntries(
    RETRY_MS.map((retryMs) => [`${String(retryMs)} ms`, createCase(engine, run, { module: 'sql/verrou', retryMs })]),
  );
  return {
    [SESSION_LOCKS[engine]]: createCase(engine, run, { module: 'sql/session-lock', retryMs: UNUSED_RETRY_MS }),
    'Verrou (Knex)': verrou,
    [NESTJS_LOCKED]: createCase(engine, run, { module: LOCKED, retryMs: UNUSED_RETRY_MS }),
    [`${NESTJS_LOCKED}, handover off`]: createCase(engine, run, {
      module: LOCKED,
      retryMs: UNUSED_RETRY_MS,
      handOver: false,
    }),
    'no lock': createCase(engine, run, { module: CONTROL, retryMs: UNUSED_RETRY_MS }),
  };
}

function createCase(engine: SqlEngine, run: SqlRun, subject: Subject): Measure {
  return (scale) => run(engine, subject, scale);
}
