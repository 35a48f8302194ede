import type { SqlEngine } from '../../../test/support/servers/sql-engines.js';
import type { Benchmark } from '../../support/benchmark.js';
import { createContest, type StartCase } from '../../support/contest.js';
import { NESTJS_LOCKED } from '../../support/subject.js';
import { ENGINE_NAMES } from '../support/cases.js';
import {
  ADVISORY_LOCKS,
  IN_DATABASE,
  NEW_PRODUCT_PROCESSES as PROCESSES,
  onTypeorm,
  ROW_LOCK,
  SET_NX,
  WITH_TYPEORM,
} from './case-names.js';
import { type SaleResult, sellNewProducts } from './new-products.work.js';
import type { Method } from './sellers.js';
import { addProducts, assertStocks, createTables } from './stock.js';
import { DELAY, DELAY_MS, type ProxiedServers, withProxiedServers } from './wire.js';

/** A sale takes up to 20 ms. */
const TURN_MS = 200;
/** The warm-up has no delay, and ends at whichever limit comes first. */
const WARM_UP = { salesEach: 2_000, ms: 3_000 };

interface Servers extends ProxiedServers {
  /** The time of each request through either proxy. */
  readonly requests: readonly number[];
  /** The products that all cases have sold. */
  readonly sold: number[];
}

function createCase(method: Method): StartCase<Servers> {
  return async (processes, { url, database, redis, requests, sold }) => {
    const input = { method, url: database.url, redisUrl: redis.url };
    const sellers = await Promise.all(
      Array.from({ length: PROCESSES }, () => processes.start('sql/fenced/new-products.work', sellNewProducts, input)),
    );

    const sell = async (productsEach: number, ms: number): Promise<SaleResult[]> => {
      const all = await addProducts(url, PROCESSES * productsEach);
      const results = await Promise.all(sellers.map((seller) => seller({ products: all.splice(0, productsEach), ms })));
      sold.push(...results.flatMap((result) => result.sold));
      return results;
    };
    await sell(WARM_UP.salesEach, WARM_UP.ms);

    return async ({ ms }) => {
      // The process has been idle, and its pool may have closed its connection.
      await sell(1, ms);

      const delays = [database, redis].map((proxy) => proxy.add(DELAY, 'toServer'));
      const earlierRequests = requests.length;
      // Every sale has more than one round trip, so the products outlast the turn.
      const results = await sell(ms / DELAY_MS, ms);
      for (const delay of delays) delay.remove();

      const sales = results.flatMap((result) => result.sold).length;
      return {
        'sales/s': results.reduce((sum, result) => sum + (result.sold.length * 1000) / result.ms, 0),
        'round trips': (requests.length - earlierRequests) / sales,
      };
    };
  };
}

function withServers(engine: SqlEngine, work: (servers: Servers) => Promise<void>): Promise<void> {
  const requests: number[] = [];
  return withProxiedServers(engine, requests, async (proxied) => {
    const sold: number[] = [];
    await createTables(proxied.url, 0);
    await work({ ...proxied, requests, sold });
    await assertStocks(proxied.url, sold);
  });
}

export function sqlNewProducts(engine: SqlEngine): Benchmark {
  return {
    name: `${ENGINE_NAMES[engine]}, a sale of a new product each time: ${String(PROCESSES)} processes with one caller each`,
    settings:
      `lock, read the stock, write it, commit; a proxy adds ${String(DELAY_MS)} ms to each round trip and counts them; ` +
      'without TypeORM, a case uses prepared statements on the driver; ' +
      'nestjs-locked: default options, a fenced ' +
      'transaction, and unless stated a registered pool with the lock in Redis; checks the stock of every product',
    better: 'more',
    ...createContest<Servers>({
      turnMs: TURN_MS,
      withServers: (work) => withServers(engine, work),
      cases: {
        [ROW_LOCK]: createCase({ lock: 'row' }),
        [ADVISORY_LOCKS[engine]]: createCase({ lock: 'advisory' }),
        [SET_NX]: createCase({ lock: 'SET NX', retryMs: 10 }),
        [onTypeorm(ROW_LOCK)]: createCase({ lock: 'row', client: 'TypeORM' }),
        [onTypeorm(ADVISORY_LOCKS[engine])]: createCase({ lock: 'advisory', client: 'TypeORM' }),
        [onTypeorm(SET_NX)]: createCase({ lock: 'SET NX', retryMs: 10, client: 'TypeORM' }),
        [NESTJS_LOCKED]: createCase({ lock: 'fenced', client: 'pool', backend: 'redis' }),
        [WITH_TYPEORM]: createCase({ lock: 'fenced', client: 'TypeORM', backend: 'redis' }),
        [IN_DATABASE]: createCase({ lock: 'fenced', client: 'pool', backend: 'database' }),
      },
    }),
  };
}
