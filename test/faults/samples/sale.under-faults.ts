import { pollUntil } from '../../support/timing/poll-until.js';
import { flashSale, type SaleRun } from '../../support/processes/flash-sale.js';
import { createSeededRandom } from '../../support/random.js';
import type { SaleTotals } from '../../support/clients/shop-database.js';
import type { SaleBackend } from './sale.backends.js';

export interface Scale {
  readonly buyers: number;
  readonly stock: number;
  /** The number of kills, and also the number of pauses. */
  readonly faults: number;
  readonly seed: number;
}

/**
 * The minimum remaining stock when a pause is requested, so that the worker starts another order before the others sell
 * out.
 */
const MIN_STOCK_AT_PAUSE = 60;

/** The result of a sale with injected faults. */
export interface SaleUnderFaults {
  /** The run as the sample reported it. */
  readonly run: SaleRun;
  /** The totals read directly from the database. */
  readonly totals: SaleTotals;
  /**
   * The number of items sold when the lock backend was killed. After the restart, the stock may sell out before it can
   * be counted.
   */
  readonly soldAtKill?: number;
}

/**
 * Runs a sale with four workers. During the sale, workers are killed and paused, and the lock server is killed and
 * restarted.
 */
export async function sellUnderFaults(
  { lock, database, server }: SaleBackend,
  folder: string,
  mode: SaleRun['mode'],
  scale: Scale,
): Promise<SaleUnderFaults> {
  const { buyers, stock, faults, seed } = scale;
  const random = createSeededRandom(seed);
  const kill = pickPercentages(random, faults, 5, 60);
  const pause = pickPercentages(random, faults, 0, 100 * (1 - MIN_STOCK_AT_PAUSE / stock));
  const restartAt = stock * (0.1 + 0.35 * random());
  const options = { buyers, stock, workers: 4, once: mode, lock, database: database.url, kill, pause };
  const args = Object.entries(options).flatMap(([name, value]) => [`--${name}`, String(value)]);

  let isOver = false;
  const selling = flashSale(folder, [...args, '--json'], getSaleTimeout(scale)).finally(() => (isOver = true));
  const restart = async (): Promise<{ soldAtKill?: number }> => {
    if (!server) return {};
    let soldAtKill = 0;
    const isDue = async () => (soldAtKill = (await database.readTotals()).sold) >= restartAt || isOver;
    await pollUntil(`${restartAt} items are sold`, isDue, getSaleTimeout(scale));
    await server.restart('kept');
    return { soldAtKill };
  };
  const restarting = restart();
  // Wait for both, so that neither keeps running after the other fails.
  await Promise.allSettled([selling, restarting]);
  const [run] = (await selling).runs();
  return { run: run!, totals: await database.readTotals(), ...(await restarting) };
}

/** Returns the timeout of a sale in ms, with a margin for a busy machine. */
export function getSaleTimeout({ buyers, faults }: Scale): number {
  return 60_000 + 30_000 * faults + 20 * buyers;
}

/** Divides the range into `count` equal parts, and returns a random percentage from each. */
function pickPercentages(random: () => number, count: number, from: number, to: number): number[] {
  const part = (to - from) / count;
  return Array.from({ length: count }, (_, i) => Math.floor(from + (i + random()) * part));
}
