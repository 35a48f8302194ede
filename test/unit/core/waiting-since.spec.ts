import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import { Locker } from '../../../lib/core/index.js';
import { pollUntil } from '../../support/timing/poll-until.js';

// A backend without a queue uses this time to find the oldest waiter.
it('passes the same wait start time to every freed() call of one wait', async () => {
  const backend = new MemoryBackend();
  const freed = backend.freed.bind(backend);
  const startTimes: (number | undefined)[] = [];
  backend.freed = (key: string, signal: AbortSignal, since?: number) => (startTimes.push(since), freed(key, signal));
  const [holder, waiter] = [new Locker(backend), new Locker(backend)];
  const lease = await holder.acquire('k', { lease: '10s' });
  const before = performance.now();
  const waiting = waiter.acquire('k', { lease: 150, wait: '20s' });
  const after = performance.now();
  await pollUntil('the waiter has polled several times', () => Promise.resolve(startTimes.length > 2));
  await lease.release();
  await (await waiting).release();
  expect(new Set(startTimes).size).toBe(1);
  expect(startTimes[0]).toBeGreaterThanOrEqual(before);
  expect(startTimes[0]).toBeLessThanOrEqual(after);
  await Promise.all([holder.close(), waiter.close()]);
});
