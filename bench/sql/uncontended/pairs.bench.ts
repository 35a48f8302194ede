import type { SqlEngine } from '../../test/support/servers/sql-engines.js';
import type { Bench } from '../support/bench.js';
import { inChild } from '../support/child.js';
import { type SqlRun, TITLES, uncontendedField } from './field.js';
import { onSql } from './on-sql.js';
import { manyPairs, newPairs, onePair } from './pairs.work.js';

const KEYS = 64;
const TIMES = { leaseMs: 10_000, waitMs: 15_000 };
const ROW = 'sql/row';
const VERROU = 'sql/verrou';
const LOCKED = 'sql/nestjs-locked';

const runConcurrent: SqlRun = (engine, entrant, { ms }) =>
  onSql(engine, (url) => inChild('sql/pairs.work', manyPairs, { ...entrant, ...TIMES, url, ms, keys: KEYS }));

export function sqlUncontended(engine: SqlEngine, keys: 'one key' | 'always a new key' = 'one key'): Bench {
  const work = keys === 'one key' ? onePair : newPairs;
  const runSequential: SqlRun = (_, entrant, { ms }) =>
    onSql(engine, (url) => inChild('sql/pairs.work', work, { ...entrant, ...TIMES, url, ms }));
  return {
    name: `${TITLES[engine]}, one process, ${keys}, uncontended`,
    settings: 'server defaults, prepared statements, one connection for the baseline; statements counted in the driver',
    contestants: uncontendedField(engine, runSequential, {
      'bare INSERT + DELETE': { module: ROW, poolSize: 1 },
      ...(engine === 'postgres' && { 'bare, DELETE with asynchronous commit': { module: 'sql/lazy-row' } }),
      'Verrou (Knex)': { module: VERROU },
      'nestjs-locked': { module: LOCKED },
    }),
  };
}

export function sqlDistinct(engine: SqlEngine): Bench {
  return {
    name: `${TITLES[engine]}, one process, ${String(KEYS)} workers, one key per worker`,
    settings:
      'server defaults, prepared statements; statements counted in the driver; nestjs-locked has 5 connections by default',
    contestants: uncontendedField(engine, runConcurrent, {
      'bare INSERT + DELETE, 5 connections': { module: ROW, poolSize: 5 },
      'bare INSERT + DELETE, 10 connections': { module: ROW, poolSize: 10 },
      'Verrou (Knex), 10 connections': { module: VERROU, poolSize: 10 },
      'nestjs-locked, 5 connections': { module: LOCKED, poolSize: 5 },
      'nestjs-locked, 10 connections': { module: LOCKED, poolSize: 10 },
    }),
  };
}
