import { Agent } from 'node:http';
import { setTimeout } from 'node:timers/promises';
import { postOrder } from '../../sample-app/demos/flash-sale/post-order.js';
import { withSql } from '../../test/support/clients/with-sql.js';
import type { SqlEngine } from '../../test/support/servers/sql-engines.js';
import { withRedis } from '../redis/with-redis.js';
import { ENGINE_NAMES } from '../sql/support/cases.js';
import { withSqlServer } from '../sql/support/with-sql-server.js';
import type { Benchmark, Measure, Metrics } from '../support/benchmark.js';
import { percentile } from '../support/statistics.js';
import { getCaseNames, OVERLOAD, RATES } from './cases.js';
import { startCpuMeter } from './cpu-meter.js';
import { type ShopInstance, withShops } from './shop-instances.js';

const BUYERS_PER_ITEM = 5;
const INSTANCES = 2;
const WARM_UP_RATE = 100;
const CONNECTION_FAILED = 0;

interface Sale {
  readonly sku: string;
  readonly buyers: number;
  readonly rate: number;
}

interface Response {
  readonly status: number;
  /** From the time at which the order was due, so that a late sender cannot hide a queue. */
  readonly ms: number;
}

/** The sample application under a crowd that does not wait for its answers. `CROWD_BUYERS` changes its size. */
export function crowd(engine: SqlEngine): Benchmark {
  const buyers = Number(process.env['CROWD_BUYERS'] ?? 5_000);
  if (!Number.isInteger(buyers) || buyers < 1) throw new Error('CROWD_BUYERS must be a positive integer.');
  const createCase =
    (rate: number): Measure =>
    () =>
      withSqlServer(engine, (database) =>
        withRedis(({ url }) =>
          withShops(INSTANCES, { DATABASE_URL: database, LOCK_URL: url }, async (shops) => {
            await sell(database, shops, { sku: 'warm-up', buyers: Math.ceil(buyers / 5), rate: WARM_UP_RATE });
            return await sell(database, shops, { sku: 'hot-item', buyers, rate });
          }),
        ),
      );
  return {
    name: `${ENGINE_NAMES[engine]} and Redis, the sample shop, ${buyers} buyers for ${getStock(buyers)} items`,
    settings:
      `${INSTANCES} instances with their defaults, including a payment of 300 ms; evenly spaced orders, none repeated; ` +
      'CPU in % of one core; checks that the stock, the orders and the answers add up',
    better: 'less',
    cases: Object.fromEntries(
      RATES.flatMap((rate) => [
        [getCaseNames(rate).normal, createCase(rate)],
        [getCaseNames(rate).overload, createCase(OVERLOAD * rate)],
      ]),
    ),
  };
}

function getStock(buyers: number): number {
  return Math.ceil(buyers / BUYERS_PER_ITEM);
}

async function sell(database: string, shops: readonly ShopInstance[], sale: Sale): Promise<Metrics> {
  const stock = getStock(sale.buyers);
  await withSql(database, (query) => query(`INSERT INTO shop_stock VALUES ('${sale.sku}', ${stock})`));
  const readCpu = startCpuMeter();
  const responses = await sendCrowd(shops, sale);
  const cpu = readCpu();

  const times = responses.map(({ ms }) => ms);
  const listTimes = (status: number): number[] =>
    responses.filter((each) => each.status === status).map(({ ms }) => ms);
  const [sold, unavailable] = [listTimes(201), listTimes(503)];
  const unexpected = responses.find(({ status }) => ![CONNECTION_FAILED, 201, 409, 503].includes(status));
  if (unexpected) throw new Error(`An order got status ${unexpected.status}.`);
  await checkAccounts(database, sale.sku, stock, sold.length);
  return {
    'p99 ms': percentile(times, 99),
    'p50 ms': percentile(times, 50),
    sold: sold.length,
    'status 503': unavailable.length,
    'p50 of 503': percentile(unavailable, 50),
    'no answer': listTimes(CONNECTION_FAILED).length,
    ...cpu,
  };
}

async function sendCrowd(shops: readonly ShopInstance[], { sku, buyers, rate }: Sale): Promise<Response[]> {
  // With a timeout, the agent closes an idle connection before the server does, which could race with a request.
  const agent = new Agent({ keepAlive: true, timeout: 60_000 });
  const startedAt = performance.now();
  const responses: Promise<Response>[] = [];
  for (let n = 0; n < buyers; n++) {
    const dueAt = startedAt + (1000 * n) / rate;
    if (dueAt > performance.now()) await setTimeout(dueAt - performance.now());
    const order = { requestId: `${sku}-${n}`, buyer: `buyer-${n}`, sku };
    const answer = postOrder(`${shops[n % shops.length]?.url ?? ''}/orders`, order, agent);
    responses.push(answer.then(({ status }) => ({ status, ms: performance.now() - dueAt })));
  }
  return await Promise.all(responses).finally(() => agent.destroy());
}

/** An order that got status 503 may be pending or paid, so the database can have more sales than the buyers saw. */
async function checkAccounts(database: string, sku: string, stock: number, confirmed: number): Promise<void> {
  const count = `SELECT count(*) FROM shop_orders WHERE sku = '${sku}' AND status`;
  const [row] = await withSql(database, (query) =>
    query(`SELECT remaining, (${count} = 'paid') AS paid, (${count} = 'pending') AS pending
      FROM shop_stock WHERE sku = '${sku}'`),
  );
  const get = (column: string): number => Number(row?.[column]);
  if (get('remaining') < 0 || get('remaining') + get('paid') + get('pending') !== stock || get('paid') < confirmed)
    throw new Error(`${confirmed} of ${stock} items were confirmed, but the database has ${JSON.stringify(row)}.`);
}
