import { DataSource } from 'typeorm';
import { open as openSetNx } from '../../adapters/raw.js';
import { acquireOrThrow } from '../../support/adapter.js';
import type { Urls } from '../fenced/sellers.js';
import { Item } from '../support/item.entity.js';
import { BATCH_SIZE, type Contestant, type OwnContestant } from './names.js';
import { getDataSourceOptions, insertOrders, Order, type Repositories, type Shop, storeSales } from './shop.js';

export type Peer = Exclude<Contestant, OwnContestant>;
type Transact = <T>(work: (repositories: Repositories) => Promise<T>) => Promise<T>;

interface Waiter {
  readonly buyer: string;
  resolve(order: number | undefined): void;
  reject(error: unknown): void;
}

const lockItem = ({ items }: Repositories, id: number): Promise<Item> =>
  items.findOneOrFail({ where: { id }, lock: { mode: 'pessimistic_write' } });

/**
 * Opens a shop that does not use nestjs-locked, and runs until its process ends.
 *
 * @param retryMs the retry interval of `SET NX`
 */
export async function openPeerShop(peer: Peer, { url, redisUrl }: Urls, retryMs: number): Promise<Shop> {
  const dataSource = await getDataSource(url);
  const transact: Transact = (work) =>
    dataSource.transaction((tx) => work({ items: tx.getRepository(Item), orders: tx.getRepository(Order) }));
  const sellers: Record<Peer, () => Shop['sell']> = {
    rowLock: () => (id, buyer) => transact(async (tx) => (await storeSales(tx, await lockItem(tx, id), [buyer]))[0]),
    atomicUpdate: () => (id, buyer) => transact((tx) => sellAtomically(tx, id, buyer)),
    setNx: () => createSetNxSeller(transact, redisUrl, retryMs),
    manualBatch: () => createBatchSeller(transact),
    noLock: () => (id, buyer) => transact((tx) => sellUnlocked(tx, id, buyer)),
  };
  return { sell: sellers[peer](), read: (id) => dataSource.manager.findOneByOrFail(Item, { id }) };
}

let sharedDataSource: Promise<DataSource> | undefined;

/** The shops of a process share one pool, because the server does not accept a full pool for each of them. */
function getDataSource(url: string): Promise<DataSource> {
  return (sharedDataSource ??= new DataSource(getDataSourceOptions(url)).initialize());
}

async function sellUnlocked(tx: Repositories, id: number, buyer: string): Promise<number | undefined> {
  return (await storeSales(tx, await tx.items.findOneByOrFail({ id }), [buyer]))[0];
}

/** The UPDATE comes last, so the row is locked only for the round trip of COMMIT. */
async function sellAtomically({ items, orders }: Repositories, id: number, buyer: string): Promise<number | undefined> {
  const [order] = await insertOrders(orders, id, [buyer]);
  const { affected } = await items
    .createQueryBuilder()
    .update({ stock: () => 'remaining - 1' })
    .where('id = :id AND remaining > 0', { id })
    .execute();
  if (affected !== 1) throw new Error(`The product ${String(id)} is sold out.`);
  return order;
}

function createSetNxSeller(transact: Transact, url: string, retryMs: number): Shop['sell'] {
  const setNx = openSetNx({ url, leaseMs: 10_000, waitMs: 60_000, retryMs });
  return async (id, buyer) => {
    const release = await acquireOrThrow(setNx, `item:${String(id)}`);
    try {
      return await transact((tx) => sellUnlocked(tx, id, buyer));
    } finally {
      await release();
    }
  };
}

/**
 * Runs one transaction at a time for each product. It takes its buyers only when it has the row lock, which makes the
 * batches as large as possible. There is no timeout, and an error fails every call that is waiting.
 */
function createBatchSeller(transact: Transact): Shop['sell'] {
  const queues = new Map<number, Waiter[]>();
  const serve = async (id: number, queue: Waiter[]): Promise<void> => {
    try {
      while (queue.length > 0) {
        const orders = await transact(async (tx) => {
          const item = await lockItem(tx, id);
          const buyers = queue.slice(0, BATCH_SIZE).map(({ buyer }) => buyer);
          return await storeSales(tx, item, buyers);
        });
        for (const [i, waiter] of queue.splice(0, orders.length).entries()) waiter.resolve(orders[i]);
      }
    } catch (error) {
      for (const waiter of queue) waiter.reject(error);
    }
    queues.delete(id);
  };
  return (id, buyer) =>
    new Promise((resolve, reject) => {
      const queue = queues.get(id) ?? [];
      queue.push({ buyer, resolve, reject });
      if (queues.has(id)) return;
      queues.set(id, queue);
      void serve(id, queue);
    });
}
