import { on } from 'node:events';
import { monotonicMs, untilMonotonic } from '../../support/monotonic.js';
import type { Urls } from '../fenced/sellers.js';
import { BUSY_PRODUCT } from '../fenced/stock.js';
import { BAD_PREFIX, type Call } from './accounts.js';
import { type Contestant, isOwnContestant, PROCESSES } from './names.js';
import { openPeerShop } from './peer.shops.js';
import type { Shop } from './shop.js';
import { OTHER_PRODUCT } from './tables.js';

const READ_INTERVAL_MS = 50;
/** The callers start one after another in this time. Otherwise those of `SET NX` would all retry at the same instant. */
const STAGGER_MS = 100;
const CALLS_PER_BAD_ITEM = 100;

interface WorkerOptions extends Urls {
  /** The number of this process, from 0. */
  readonly index: number;
}

/** A period in which a process sells. */
export interface Workload {
  /** Each caller uses these in turn. */
  readonly contestants: readonly Contestant[];
  /** The number of callers in this process, which each sell in a loop. */
  readonly callers: number;
  readonly hasBadItems: boolean;
  /** The retry interval of `SET NX`. */
  readonly retryMs: number;
  readonly ms: number;
}

export interface SaleLog {
  readonly calls: readonly (Call & { readonly contestant: Contestant })[];
  readonly reads: readonly Pick<Call, 'startedAt' | 'endedAt'>[];
}

/** Runs workloads until the parent disconnects. The parent sends each, waits for a reply, and then sends the start time. */
export async function serveWorkloads({ index, ...urls }: WorkerOptions): Promise<void> {
  const messages = on(process, 'message');
  const receive = async (): Promise<unknown> => ((await messages.next()).value as unknown[])[0];
  const opened = new Map<string, Shop>();
  process.send?.({ ready: true });
  for (;;) {
    const workload = (await receive()) as Workload;
    const shops: [Contestant, Shop][] = [];
    for (const contestant of workload.contestants) {
      const key = contestant === 'setNx' ? `${contestant} ${String(workload.retryMs)}` : contestant;
      const shop = opened.get(key) ?? (await openShop(contestant, urls, workload.retryMs));
      opened.set(key, shop);
      shops.push([contestant, shop]);
    }
    process.send?.({ ready: true });
    process.send?.(await runWorkload(shops, workload, index, (await receive()) as number));
  }
}

async function openShop(contestant: Contestant, urls: Urls, retryMs: number): Promise<Shop> {
  if (!isOwnContestant(contestant)) return await openPeerShop(contestant, urls, retryMs);
  // The processes of the peers must not load the package.
  const { openLockedShop } = await import('./locked.shop.js');
  return await openLockedShop(urls, contestant);
}

async function runWorkload(
  shops: readonly (readonly [Contestant, Shop])[],
  { callers, hasBadItems, ms }: Workload,
  index: number,
  startAt: number,
): Promise<SaleLog> {
  const calls: SaleLog['calls'][number][] = [];
  // The offset keeps the processes from sending their bad items at the same time.
  let count = (index * CALLS_PER_BAD_ITEM) / PROCESSES;
  const sell = async (contestant: Contestant, shop: Shop): Promise<void> => {
    const startedAt = monotonicMs();
    const isBad = ++count % CALLS_PER_BAD_ITEM === 0 && hasBadItems;
    const buyer = `${isBad ? BAD_PREFIX : 'buyer'} ${String(index)}.${String(count)}`;
    const outcome = await shop.sell(BUSY_PRODUCT, buyer).then(
      (order) => ({ order }),
      (error: unknown) => ({ error: String(error) }),
    );
    calls.push({ contestant, buyer, startedAt, endedAt: monotonicMs(), ...outcome });
  };
  const runCaller = async (i: number): Promise<void> => {
    await untilMonotonic(startAt + ((i + index / PROCESSES) / callers) * STAGGER_MS);
    while (monotonicMs() < startAt + ms) for (const [contestant, shop] of shops) await sell(contestant, shop);
  };
  // The reads keep their schedule, however long the earlier ones take.
  const read = async (shop: Shop, i: number): Promise<SaleLog['reads'][number]> => {
    await untilMonotonic(startAt + (i + index / PROCESSES) * READ_INTERVAL_MS);
    const startedAt = monotonicMs();
    await shop.read(OTHER_PRODUCT);
    return { startedAt, endedAt: monotonicMs() };
  };
  const reads = shops.flatMap(([, shop]) => Array.from({ length: ms / READ_INTERVAL_MS }, (_, i) => read(shop, i)));
  const buyers = Array.from({ length: callers }, (_, i) => runCaller(i));
  await Promise.all([...reads, ...buyers]);
  return { calls, reads: await Promise.all(reads) };
}
