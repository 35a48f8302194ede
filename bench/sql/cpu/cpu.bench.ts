import type { SqlEngine } from '../../../test/support/servers/sql-engines.js';
import { withRedis } from '../../redis/with-redis.js';
import type { Benchmark } from '../../support/benchmark.js';
import { createContest, type StartCase } from '../../support/contest.js';
import { NESTJS_LOCKED } from '../../support/subject.js';
import { CPU_METRICS, SET_NX } from '../fenced/case-names.js';
import type { Urls } from '../fenced/sellers.js';
import { assertStocks, createTables } from '../fenced/stock.js';
import { ENGINE_NAMES } from '../support/cases.js';
import { withSqlServer } from '../support/with-sql-server.js';
import { type Batch, serveBatches } from './cpu.work.js';
import type { ShopOptions } from './shop.js';

const PRODUCTS = [1, 2, 3, 4, 5, 6, 7, 8];
/** V8 needs thousands of sales to optimise this much code. */
const WARM_UP_CALLS_EACH = 2_000;
/** These calls precede each measurement, because the process has been idle. */
const LEAD_CALLS_EACH = 3;

interface Servers {
  readonly urls: Urls;
  /** The product of each sale of all cases, by batch. */
  readonly sales: (readonly number[])[];
}

function createCase(lock: ShopOptions['lock']): StartCase<Servers> {
  return async (processes, { urls, sales }) => {
    const runBatch = await processes.start('sql/cpu/cpu.work', serveBatches, { ...urls, lock });

    /** @returns the CPU time per call, in µs */
    const run = async (operation: Batch['operation'], callsEach: number, ms = 0): Promise<number> => {
      const { cpuMicros, calls } = await runBatch({ operation, products: PRODUCTS, callsEach, ms });
      if (operation === 'sell') sales.push(calls);
      return cpuMicros / calls.length;
    };

    // The operations alternate, so that the shared code is optimised for both.
    for (const operation of ['read', 'sell', 'read', 'sell'] as const) await run(operation, WARM_UP_CALLS_EACH / 2);

    return async ({ ms }) => {
      await run('sell', LEAD_CALLS_EACH);
      const sale = await run('sell', 1, ms);
      await run('read', LEAD_CALLS_EACH);
      const read = await run('read', 1, ms / 2);
      return { [CPU_METRICS.sale]: sale, [CPU_METRICS.read]: read };
    };
  };
}

function withServers(engine: SqlEngine, work: (servers: Servers) => Promise<void>): Promise<void> {
  return withRedis(({ url: redisUrl }) =>
    withSqlServer(engine, async (url) => {
      const servers: Servers = { urls: { url, redisUrl }, sales: [] };
      await createTables(url, PRODUCTS.length);
      await work(servers);
      await assertStocks(url, servers.sales.flat());
    }),
  );
}

export function sqlCpu(engine: SqlEngine): Benchmark {
  return {
    name: `${ENGINE_NAMES[engine]}, the CPU time of a NestJS application: ${String(PRODUCTS.length)} callers on distinct keys`,
    settings:
      'the sell() of docs/guides/database-writes.md, and a read without a lock; both cases use the same TypeORM code and lock in Redis; ' +
      `warm-up: ${String(WARM_UP_CALLS_EACH * PRODUCTS.length)} calls of each; checks the stock of every product`,
    better: 'less',
    ...createContest<Servers>({
      turnMs: 100,
      withServers: (work) => withServers(engine, work),
      cases: { [SET_NX]: createCase('SET NX'), [NESTJS_LOCKED]: createCase('fenced') },
    }),
  };
}
