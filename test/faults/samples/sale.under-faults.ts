import { askUntil } from '../../support/timing/ask-until.js';
import { flashSale, type SaleRun } from '../../support/processes/flash-sale.js';
import { seeded } from '../../support/random.js';
import type { Books } from '../../support/clients/shop-database.js';
import type { SaleStore } from './sale.stores.js';

export interface Scale {
  readonly buyers: number;
  readonly stock: number;
  /** How many workers are killed, and how many are stopped. */
  readonly accidents: number;
  readonly seed: number;
}

/** So many must be left when a worker is to be stopped: it comes to sell once more, though the others are quick. */
const LEFT_AT_PAUSE = 60;

/** What a sale under faults came to. */
export interface SaleUnderFaults {
  /** As the sample tells it. */
  readonly run: SaleRun;
  /** As the database says it. */
  readonly books: Books;
  /** How many were sold when the lock store was killed: once it serves again, all may be before they are counted. */
  readonly soldAtKill?: number;
}

/** 4 workers sell; in mid-sale they are killed and stopped, and the server of their locks is killed and started again. */
export async function sellUnderFaults(
  { lock, database, server }: SaleStore,
  folder: string,
  mode: SaleRun['mode'],
  scale: Scale,
): Promise<SaleUnderFaults> {
  const { buyers, stock, accidents, seed } = scale;
  const random = seeded(seed);
  const kill = spread(random, accidents, 5, 60);
  const pause = spread(random, accidents, 0, 100 * (1 - LEFT_AT_PAUSE / stock));
  const restartAt = stock * (0.1 + 0.35 * random());
  const options = { buyers, stock, workers: 4, once: mode, lock, database: database.url, kill, pause };
  const args = Object.entries(options).flatMap(([name, value]) => [`--${name}`, String(value)]);

  let isOver = false;
  const selling = flashSale(folder, [...args, '--json'], boundOf(scale)).finally(() => (isOver = true));
  const restart = async (): Promise<{ soldAtKill?: number }> => {
    if (!server) return {};
    let soldAtKill = 0;
    const isDue = async () => (soldAtKill = (await database.books()).sold) >= restartAt || isOver;
    await askUntil(`${restartAt} are sold`, isDue, boundOf(scale));
    await server.restart('kept');
    return { soldAtKill };
  };
  const restarting = restart();
  // Whatever fails, nobody sells on alone.
  await Promise.allSettled([selling, restarting]);
  const [run] = (await selling).runs();
  return { run: run!, books: await database.books(), ...(await restarting) };
}

/** Wide enough for a busy machine, in ms. */
export function boundOf({ buyers, accidents }: Scale): number {
  return 60_000 + 30_000 * accidents + 20 * buyers;
}

/** Percentages between two, one in each of so many equal parts. */
function spread(random: () => number, count: number, from: number, to: number): number[] {
  const part = (to - from) / count;
  return Array.from({ length: count }, (_, i) => Math.floor(from + (i + random()) * part));
}
