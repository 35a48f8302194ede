import type { SqlEngine } from '../../../test/support/servers/sql-engines.js';
import type { Benchmark } from '../../support/benchmark.js';
import { runInChild } from '../../support/child.js';
import { type SqlRun, ENGINE_NAMES, uncontendedCases } from '../support/cases.js';
import { withSqlServer } from '../support/with-sql-server.js';
import { measureManyKeys, measureNewKeys, measureOneKey } from './pairs.work.js';

const KEYS = 64;
const TIMES = { leaseMs: 10_000, waitMs: 15_000 };
const ROW = 'sql/row';
const VERROU = 'sql/verrou';
const LOCKED = 'sql/nestjs-locked';

const runConcurrent: SqlRun = (engine, subject, { ms }) =>
  withSqlServer(engine, (url) =>
    runInChild('sql/uncontended/pairs.work', measureManyKeys, { ...subject, ...TIMES, url, ms, keys: KEYS }),
  );

export function sqlUncontended(engine: SqlEngine, keys: 'one key' | 'always a new key' = 'one key'): Benchmark {
  const work = keys === 'one key' ? measureOneKey : measureNewKeys;
  const runSequential: SqlRun = (_, subject, { ms }) =>
    withSqlServer(engine, (url) => runInChild('sql/uncontended/pairs.work', work, { ...subject, ...TIMES, url, ms }));
  return {
    name: `${ENGINE_NAMES[engine]}, one process, ${keys}, uncontended`,
    settings: 'server defaults, prepared statements, one connection for the baseline; statements counted in the driver',
    cases: uncontendedCases(engine, runSequential, {
      'bare INSERT + DELETE': { module: ROW, poolSize: 1 },
      ...(engine === 'postgres' && { 'bare, DELETE with asynchronous commit': { module: 'sql/async-commit-row' } }),
      'Verrou (Knex)': { module: VERROU },
      'nestjs-locked': { module: LOCKED },
    }),
  };
}

export function sqlDistinct(engine: SqlEngine): Benchmark {
  return {
    name: `${ENGINE_NAMES[engine]}, one process, ${String(KEYS)} workers, one key per worker`,
    settings:
      'server defaults, prepared statements; statements counted in the driver; nestjs-locked has 5 connections by default',
    cases: uncontendedCases(engine, runConcurrent, {
      'bare INSERT + DELETE, 5 connections': { module: ROW, poolSize: 5 },
      'bare INSERT + DELETE, 10 connections': { module: ROW, poolSize: 10 },
      'Verrou (Knex), 10 connections': { module: VERROU, poolSize: 10 },
      'nestjs-locked, 5 connections': { module: LOCKED, poolSize: 5 },
      'nestjs-locked, 10 connections': { module: LOCKED, poolSize: 10 },
    }),
  };
}
