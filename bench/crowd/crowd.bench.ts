import { withSql } from '../../test/support/clients/with-sql.js';
import type { SqlEngine } from '../../test/support/servers/sql-engines.js';
import { withRedis } from '../redis/with-redis.js';
import { ENGINE_NAMES } from '../sql/support/cases.js';
import { withSqlServer } from '../sql/support/with-sql-server.js';
import type { Benchmark, Measure, Metrics } from '../support/benchmark.js';
import { percentile } from '../support/statistics.js';
import { CONNECTION_FAILED, MAX_ATTEMPTS, type Sale, sendCrowd, type TimedAnswer } from './buyers.js';
import { getCaseNames, isSustained, OVERLOAD, RATES } from './cases.js';
import { startCpuMeter } from './cpu-meter.js';
import { type ShopInstance, withShops } from './shop-instances.js';

const BUYERS_PER_ITEM = 5;
const INSTANCES = 2;
const WARM_UP_RATE = 200;

/** The sample application under a crowd that does not wait for its answers. `CROWD_BUYERS` changes its size. */
export function crowd(engine: SqlEngine): Benchmark {
  const buyers = Number(process.env['CROWD_BUYERS'] ?? 5_000);
  if (!Number.isInteger(buyers) || buyers < 1) throw new Error('CROWD_BUYERS must be a positive integer.');
  let sustainedRate = 0;
  const createCase =
    (rate: number, factor: number): Measure =>
    async () => {
      // The page shows only the highest sustained rate, and the lower ones take the longest.
      if (rate < sustainedRate) return {};
      const metrics = await measureSale(engine, buyers, factor * rate);
      if (factor === 1 && isSustained((name) => metrics[name] ?? NaN)) sustainedRate = rate;
      return metrics;
    };
  return {
    name: `${ENGINE_NAMES[engine]} and Redis, the sample shop, ${buyers} buyers for ${getStock(buyers)} items`,
    settings:
      `${INSTANCES} instances with their defaults, including a payment of 300 ms; evenly spaced buyers, who honour Retry-After ` +
      `for up to ${MAX_ATTEMPTS} attempts; final: the time until a buyer's last answer; ` +
      'skips the rates below one that is sustained; ' +
      'CPU in % of one core; checks that the stock, the orders and the answers add up',
    better: 'less',
    hasIndependentCases: true,
    cases: Object.fromEntries(
      RATES.flatMap((rate) => [
        [getCaseNames(rate).normal, createCase(rate, 1)],
        [getCaseNames(rate).overload, createCase(rate, OVERLOAD)],
      ]),
    ),
  };
}

function measureSale(engine: SqlEngine, buyers: number, rate: number): Promise<Metrics> {
  return withSqlServer(engine, (database) =>
    withRedis(({ url }) =>
      withShops(INSTANCES, { DATABASE_URL: database, LOCK_URL: url }, async (shops) => {
        await sell(database, shops, { sku: 'warm-up', buyers: Math.ceil(buyers / 5), rate: WARM_UP_RATE });
        return await sell(database, shops, { sku: 'hot-item', buyers, rate });
      }),
    ),
  );
}

function getStock(buyers: number): number {
  return Math.ceil(buyers / BUYERS_PER_ITEM);
}

async function sell(database: string, shops: readonly ShopInstance[], sale: Sale): Promise<Metrics> {
  const stock = getStock(sale.buyers);
  await withSql(database, (query) => query(`INSERT INTO shop_stock VALUES ('${sale.sku}', ${stock})`));
  const readCpu = startCpuMeter();
  const urls = shops.map(({ url }) => url);
  const purchases = await sendCrowd(urls, sale);
  const cpu = readCpu();

  const attempts = purchases.flatMap((purchase) => purchase.attempts);
  const answers = attempts.filter(({ status }) => status !== CONNECTION_FAILED);
  const unexpected = answers.find(({ status }) => ![201, 409, 503].includes(status));
  if (unexpected) throw new Error(`An order got status ${unexpected.status}.`);

  const finals = purchases.map(({ final }) => final);
  const sold = withStatus(finals, 201).length;
  const gaveUp = finals.length - sold - withStatus(finals, 409).length;
  if (gaveUp === 0 && sold !== stock) throw new Error(`Every buyer has an outcome, but ${sold} of ${stock} are sold.`);
  await checkAccounts(database, sale.sku, stock, sold);
  return {
    'p99 ms': getTime(answers, 99),
    'p50 ms': getTime(answers, 50),
    'final p99 ms': getTime(finals, 99),
    'final p50 ms': getTime(finals, 50),
    sold,
    'status 503': withStatus(answers, 503).length,
    'p50 of 503': getTime(withStatus(answers, 503), 50),
    'no answer': attempts.length - answers.length,
    'gave up': gaveUp,
    ...cpu,
  };
}

function withStatus(answers: readonly TimedAnswer[], status: number): TimedAnswer[] {
  return answers.filter((answer) => answer.status === status);
}

function getTime(answers: readonly TimedAnswer[], percent: number): number {
  const times = answers.map(({ ms }) => ms);
  return percentile(times, percent);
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
