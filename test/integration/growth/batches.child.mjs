// Prints the work and the memory per call for 1,000 and for 10,000 waiters of a method with `batch`. It has no database.
import 'reflect-metadata';
import { setImmediate } from 'node:timers/promises';
import { Locked, Locker, LockService, memory } from '../../../dist/compiled/index.js';
import { bindLocks } from '../../../dist/compiled/testing/index.js';
import { FakeTransactionRunner } from '../../../dist/compiled/testing/fakes/fake-transactions.js';
import { countOperations, measureHeap } from './meter.mjs';

class Shop {
  runs = 0;

  async sell(_tenant, items) {
    this.runs++;
    return items;
  }
}
const descriptor = Object.getOwnPropertyDescriptor(Shop.prototype, 'sell');
Locked('item', { transaction: true, batch: 100, wait: '1h' })(Shop.prototype, 'sell', descriptor);
Object.defineProperty(Shop.prototype, 'sell', descriptor);

const quota = { waiting: 20_000, waitingPerKey: 20_000 };
const locker = new Locker(memory({ singleProcess: true }), { lease: '1h', heartbeat: false, quota });
const locks = new LockService(new Map([['default', locker]]), 'default', new FakeTransactionRunner());
const shop = bindLocks(new Shop(), locks);

async function measure(size, tenants) {
  const lease = await locker.acquire('item');
  const before = measureHeap();
  shop.runs = 0;
  countOperations();
  const calls = Array.from({ length: size }, (_, index) => shop.sell(index % tenants, [index]));
  await setImmediate();
  const bytes = (measureHeap() - before) / size;
  await lease.release();
  await Promise.all(calls.splice(0));
  return { runs: shop.runs, operations: countOperations() / size, bytes, before };
}

const results = {};
for (const [name, tenants] of [
  ['equal arguments', 1],
  ['100 different arguments', 100],
  ['different arguments', Infinity],
]) {
  for (const size of [1_000, 10_000]) {
    const { before, ...result } = await measure(size, tenants);
    await setImmediate();
    (results[name] ??= []).push({ ...result, retainedBytes: (measureHeap() - before) / size });
  }
}
console.log(JSON.stringify(results));
await locker.close();
