import type { SqlEngine } from '../../test/support/servers/sql-engines.js';
import type { Benchmark } from '../support/benchmark.js';
import { createContest, type StartCase } from '../support/contest.js';
import { PAIR_TURN_MS } from '../support/pairs.js';
import { NESTJS_LOCKED } from '../support/subject.js';
import { lockNewKeys } from './new-keys.work.js';
import { ENGINE_NAMES } from './support/cases.js';
import { withSqlServer } from './support/with-sql-server.js';

function createCase(module: string): StartCase<string> {
  return (processes, url) => processes.start('sql/new-keys.work', lockNewKeys, { module, url });
}

export function sqlNewKeys(engine: SqlEngine): Benchmark {
  return {
    name: `${ENGINE_NAMES[engine]}, one process, always a new key, uncontended`,
    settings: 'server defaults, prepared statements, one connection for the baseline',
    ...createContest<string>({
      turnMs: PAIR_TURN_MS,
      withServers: (work) => withSqlServer(engine, work),
      cases: {
        'bare INSERT + DELETE': createCase('sql/row'),
        ...(engine === 'postgres' && { 'bare, DELETE with asynchronous commit': createCase('sql/async-commit-row') }),
        [NESTJS_LOCKED]: createCase(`sql/${NESTJS_LOCKED}`),
      },
    }),
  };
}
