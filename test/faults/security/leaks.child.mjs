// Child process of leaks.spec.ts. It uses the built package to acquire, wait for, abort and lose locks in a loop, and
// prints what remains in memory.
// Usage: node --expose-gc leaks.child.mjs <backend URL> <cycles> <maximum bytes per cycle>
import { getEventListeners } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { Locker } from 'nestjs-locked/core';
import { memory } from 'nestjs-locked/memory';
import { openBackend } from '../../support/processes/open-backend.mjs';

const [url, cycles, maxBytesPerCycle] = process.argv.slice(2);
const WINDOWS = 10;
const CONCURRENCY = 40;
/**
 * The measurement is repeated because pools and compiled code also grow. Their growth stops eventually, but a leak
 * continues.
 */
const ATTEMPTS = 8;

const isInMemory = url.startsWith('memory:');
const backend = isInMemory ? memory({ singleProcess: true }) : await openBackend(url);
// A second memory backend would have separate locks, so both lockers share one instance.
const otherBackend = isInMemory ? backend : await openBackend(url);
// In development, a locker records the lock order. That record has a size limit, which another spec tests.
const [locks, otherLocks] = [backend, otherBackend].map((instance) => new Locker(instance, { checkOrder: false }));
/** A signal that outlives every wait, like a shutdown signal. */
const longLivedSignal = new AbortController().signal;
const options = { wait: '1m', signal: longLivedSignal };
const errorCounts = { LOCK_ABORTED: 0, LOCK_TIMEOUT: 0, LOCK_LOST: 0, LOCK_BUSY: 0 };
const countError = (error) => {
  if (!(error.code in errorCounts)) throw error;
  errorCounts[error.code]++;
};

const SCENARIOS = [
  async (key) => locks.using(key, options, () => undefined),
  // Two callers in the same local queue.
  async (key) => Promise.all([1, 2].map(() => locks.using(key, options, () => setImmediate()))),
  // A waiter that aborts.
  async (key) => {
    const controller = new AbortController();
    await locks.using(key, options, async () => {
      const secondKey = locks.acquire(key + ' again', options).then((lease) => lease.release());
      const aborted = otherLocks
        .using(key, { wait: '1m', signal: controller.signal }, () => undefined)
        .catch(countError);
      await setImmediate();
      controller.abort();
      await Promise.all([secondKey, aborted]);
    });
  },
  // A holder that loses its lease.
  async (key) => {
    const work = (lease) => new Promise((resolve) => lease.signal.addEventListener('abort', resolve));
    await locks.using(key, { ...options, maxHold: 1 }, work).catch(countError);
  },
  // A caller that finds the key busy, and a waiter that times out.
  async (key) => {
    const lease = await locks.acquire(key, options);
    await otherLocks.acquire(key, { wait: 0 }).catch(countError);
    await locks.acquire(key, { wait: 1, signal: longLivedSignal }).catch(countError);
    await lease.release();
  },
];
/** A handoff between two lockers, as between processes. It runs rarely because it is slow on backends that poll. */
const acrossProcesses = async (key) =>
  Promise.all([locks, otherLocks].map((locker) => locker.using(key, options, () => undefined)));

let next = 0;
async function runCycles(count) {
  const until = next + count;
  const worker = async (name) => {
    for (let i = next++; i < until; i = next++) {
      const scenario = i % 100 === 0 ? acrossProcesses : SCENARIOS[i % SCENARIOS.length];
      await scenario(`key ${name} ${i % 7}`);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, (_, name) => worker(name)));
  next = until;
}

async function heapUsed() {
  // Objects that settled promises still reference can only be collected in a later iteration of the event loop.
  for (let i = 0; i < 3; i++) {
    await setImmediate();
    globalThis.gc();
  }
  return process.memoryUsage().heapUsed;
}

// The library's timers do not keep the process alive while it only waits for a lease to be lost, so this timer does.
const work = setInterval(() => undefined, 60_000);
const window = Math.ceil(cycles / WINDOWS);
// Warm up, so that compiled code and growing pools do not count as a leak.
await runCycles(2 * window);
const listenersBefore = countProcessListeners();
let bytesPerCycle = Infinity;
let attempts = 0;
for (; attempts < ATTEMPTS && bytesPerCycle >= maxBytesPerCycle; attempts++) {
  const heap = [await heapUsed()];
  for (let i = 0; i < WINDOWS; i++) {
    await runCycles(window);
    heap.push(await heapUsed());
  }
  bytesPerCycle = medianSlope(heap) / window;
}
const report = {
  cycles: attempts * WINDOWS * window,
  bytesPerCycle,
  errorCounts,
  counts: [locks.counts(), otherLocks.counts()],
  signalListeners: getEventListeners(longLivedSignal, 'abort').length,
  processListeners: countProcessListeners() - listenersBefore,
  memoryEntries: backend.size ?? 0,
};
await Promise.all([locks.close(), otherLocks.close()]);
clearInterval(work);
console.log(JSON.stringify(report));

function countProcessListeners() {
  return process.eventNames().reduce((sum, name) => sum + process.listenerCount(name), 0);
}

/**
 * The Theil-Sen estimator: the median slope of all pairs. A single window with unrelated garbage does not affect it.
 */
function medianSlope(values) {
  const slopes = values.flatMap((to, j) => values.slice(0, j).map((from, i) => (to - from) / (j - i)));
  return slopes.sort((a, b) => a - b)[Math.floor(slopes.length / 2)];
}
