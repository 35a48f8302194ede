import { withSql } from '../../../test/support/clients/with-sql.js';
import type { TcpProxy } from '../../../test/support/proxy/tcp-proxy.js';
import type { SqlEngine } from '../../../test/support/servers/sql-engines.js';
import type { Benchmark, Measure, Metrics } from '../../support/benchmark.js';
import { runInChild } from '../../support/child.js';
import { untilMonotonic } from '../../support/monotonic.js';
import { timeEach } from '../../support/pairs.js';
import { StartBarrier } from '../../support/start-barrier.js';
import { assertNoViolations, NESTJS_LOCKED } from '../../support/subject.js';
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
import { type Phase, runSales } from './new-products.work.js';
import type { Method } from './sellers.js';
import { countWrongStocks, createTables } from './stock.js';
import { DELAY, DELAY_MS, type ProxiedServers, withProxiedServers } from './wire.js';

const WARM_UP: Phase = { from: 0, until: 2_000 };
/** The pause after a phase, in which its remaining sales finish. Each request then belongs to one phase. */
const GAP_MS = 400;
/** The last part of that pause, which belongs to what follows. */
const LEAD_MS = 50;
/** More than a process can sell, even without the delay. */
const PRODUCTS_PER_MS = 4;

async function measureSales(
  method: Method,
  ms: number,
  { database, redis }: ProxiedServers,
  requests: readonly number[],
): Promise<Metrics> {
  const { url } = database;
  const measured: Phase = { from: WARM_UP.until + GAP_MS, until: WARM_UP.until + GAP_MS + ms };
  const productsEach = measured.until * PRODUCTS_PER_MS;
  await createTables(url, PROCESSES * productsEach);

  const barrier = new StartBarrier(PROCESSES);
  const addDelays = async (): Promise<number> => {
    const delayedFrom = (await barrier.startAt) + measured.from - LEAD_MS;
    await untilMonotonic(delayedFrom);
    for (const proxy of [database, redis]) proxy.add(DELAY, 'toServer');
    return delayedFrom;
  };
  const input = { method, url, redisUrl: redis.url, phases: [WARM_UP, measured], closeAt: measured.until + GAP_MS };
  const children = Array.from({ length: PROCESSES }, (_, i) =>
    runInChild('sql/fenced/new-products.work', runSales, { ...input, firstProduct: 1 + i * productsEach }, barrier),
  );
  const [delayedFrom, logs] = await Promise.all([addDelays(), Promise.all(children)]);
  const roundTrips = requests.filter((at) => at >= delayedFrom && at < delayedFrom + ms + GAP_MS).length;

  const products = logs.flat().map(({ product }) => product);
  assertNoViolations('a wrong stock', await countWrongStocks(url, products), { module: method.lock, retryMs: 0 });

  const sales = logs.flat().filter(({ at }) => at >= measured.from - LEAD_MS);
  return {
    'sales/s': sales.filter(({ at }) => at < measured.until).length / (ms / 1000),
    'round trips': roundTrips / sales.length,
  };
}

/** Timers are coarse, so the proxy adds more than the nominal delay. */
async function timeRoundTrip(proxy: TcpProxy): Promise<number> {
  const delay = proxy.add(DELAY, 'toServer');
  const micros = await withSql(proxy.url, (query) => timeEach(200, () => query('SELECT 1')));
  delay.remove();
  return micros.reduce((sum, each) => sum + each) / micros.length / 1000;
}

export function sqlNewProducts(engine: SqlEngine): Benchmark {
  const measure =
    (method: Method): Measure =>
    ({ ms }) => {
      const requests: number[] = [];
      return withProxiedServers(engine, requests, async (servers) => {
        const roundTripMs = await timeRoundTrip(servers.database);
        return { ...(await measureSales(method, ms, servers, requests)), 'SELECT 1, ms': roundTripMs };
      });
    };
  return {
    name: `${ENGINE_NAMES[engine]}, a sale of a new product each time: ${String(PROCESSES)} processes with one caller each`,
    settings:
      `lock, read the stock, write it, commit; a proxy adds ${String(DELAY_MS)} ms to each round trip and counts them; ` +
      'without TypeORM, a case uses prepared statements on the driver; ' +
      'nestjs-locked: default options, a fenced ' +
      'transaction, and unless stated a registered pool with the lock in Redis; checks the stock of every product',
    better: 'more',
    cases: {
      [ROW_LOCK]: measure({ lock: 'row' }),
      [ADVISORY_LOCKS[engine]]: measure({ lock: 'advisory' }),
      [SET_NX]: { '10 ms': measure({ lock: 'SET NX', retryMs: 10 }) },
      [onTypeorm(ROW_LOCK)]: measure({ lock: 'row', client: 'TypeORM' }),
      [onTypeorm(ADVISORY_LOCKS[engine])]: measure({ lock: 'advisory', client: 'TypeORM' }),
      [onTypeorm(SET_NX)]: { '10 ms': measure({ lock: 'SET NX', retryMs: 10, client: 'TypeORM' }) },
      [NESTJS_LOCKED]: measure({ lock: 'fenced', client: 'pool', backend: 'redis' }),
      [WITH_TYPEORM]: measure({ lock: 'fenced', client: 'TypeORM', backend: 'redis' }),
      [IN_DATABASE]: measure({ lock: 'fenced', client: 'pool', backend: 'database' }),
    },
  };
}
