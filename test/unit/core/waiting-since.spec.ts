import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import { Locker } from '../../../lib/core/index.js';
import { askUntil } from '../../support/timing/ask-until.js';

/** By it a store without a queue knows who has waited longest. */
it('a store is told since when somebody waits, the same in every part of the wait', async () => {
  const store = new MemoryBackend();
  const freed = store.freed.bind(store);
  const told: (number | undefined)[] = [];
  store.freed = (key: string, signal: AbortSignal, since?: number) => (told.push(since), freed(key, signal));
  const [holder, waiter] = [new Locker(store), new Locker(store)];
  const lease = await holder.acquire('k', { lease: '10s' });
  const before = performance.now();
  const waiting = waiter.acquire('k', { lease: 150, wait: '20s' });
  const after = performance.now();
  await askUntil('it has looked several times', () => Promise.resolve(told.length > 2));
  await lease.release();
  await (await waiting).release();
  expect(new Set(told).size).toBe(1);
  expect(told[0]).toBeGreaterThanOrEqual(before);
  expect(told[0]).toBeLessThanOrEqual(after);
  await Promise.all([holder.close(), waiter.close()]);
});
