import { setTimeout as pause } from 'node:timers/promises';
import { Locker } from 'nestjs-locked/core';
import { memory } from 'nestjs-locked/memory';
import type { Metrics } from '../../support/benchmark.js';
import { keyName } from '../../support/pairs.js';
import { median } from '../../support/statistics.js';
import { type ClientName, openClient, type Run } from './clients.js';
import { BUSY_PRODUCT, createDecrement, createTables } from './stock.js';
import { withProxy } from './wire.js';

/** The median omits the first transaction, which connects, prepares its statements and creates the known key's fence. */
const REPEATS = 5;
/** Time for the statements that a transaction has sent without awaiting them. */
const SETTLE_MS = 50;

/** Counts the round trips that a fenced transaction adds to a plain transaction of the same client. */
export async function countAddedTrips({
  url,
  name,
}: {
  readonly url: string;
  readonly name: ClientName;
}): Promise<Metrics> {
  await createTables(url, BUSY_PRODUCT);
  const decrement = createDecrement(url);
  const work = (run: Run): Promise<void> => decrement(run, BUSY_PRODUCT);
  const requests: number[] = [];
  const count = async (transaction: () => Promise<unknown>): Promise<number> => {
    const counts: number[] = [];
    for (let i = 0; i < REPEATS; i++) {
      await transaction();
      await pause(SETTLE_MS);
      counts.push(requests.splice(0).length);
    }
    return median(counts);
  };
  return await withProxy(url, requests, async (proxy) => {
    const client = await openClient(name, proxy.url);
    // The memory backend sends nothing, so only the transaction counts.
    const locker = new Locker(memory());
    let keys = 0;
    const createKey = (): string => keyName(keys++);
    const plain = await count(() => client.plain(work));
    const metrics = {
      '1 known key': (await count(() => locker.using('known', (lease) => client.fenced(lease, work)))) - plain,
      '1 new key': (await count(() => locker.using(createKey(), (lease) => client.fenced(lease, work)))) - plain,
      '10 new keys':
        (await count(() =>
          locker.using(Array.from({ length: 10 }, createKey), (leases) => client.fenced(leases, work)),
        )) - plain,
      'plain transaction': plain,
    };
    await Promise.all([locker.close(), client.close()]);
    return metrics;
  });
}
