// Takes, waits for, gives up and loses locks of one store, over and over, and says what that has left behind in this
// process. Of the built package, with --expose-gc: node --expose-gc leaks.child.mjs <url> <cycles> <bytes per cycle>
import { getEventListeners } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { Locker } from 'nestjs-locked/core';
import { loadBackend } from '../../../dist/lib/backends/backend.loader.js';

const [url, cycles, mostBytesPerCycle] = process.argv.slice(2);
const WINDOWS = 10;
const AT_ONCE = 40;
/** Pools grow on their own time, and so does what is compiled: that comes to an end, and a leak does not. */
const ATTEMPTS = 8;

const backend = await loadBackend(url);
// In another process there would be another store in memory.
const others = url.startsWith('memory:') ? backend : await loadBackend(url);
// In development a locker keeps the order of locks in mind, up to a bound that a spec of its own checks.
const [locks, elsewhere] = [backend, others].map((store) => new Locker(store, { checkOrder: false }));
/** One that outlives every wait, as that of a shutdown does. */
const lasting = new AbortController().signal;
const options = { wait: '1m', signal: lasting };
const refused = { LOCK_ABORTED: 0, LOCK_TIMEOUT: 0, LOCK_LOST: 0, LOCK_BUSY: 0 };
const count = (error) => {
  if (!(error.code in refused)) throw error;
  refused[error.code]++;
};

const KINDS = [
  async (key) => locks.using(key, options, () => undefined),
  // Two of one line.
  async (key) => Promise.all([1, 2].map(() => locks.using(key, options, () => setImmediate()))),
  // Who stops waiting.
  async (key) => {
    const impatient = new AbortController();
    await locks.using(key, options, async () => {
      const waits = locks.acquire(key + ' again', options).then((lease) => lease.release());
      const gone = elsewhere.using(key, { wait: '1m', signal: impatient.signal }, () => undefined).catch(count);
      await setImmediate();
      impatient.abort();
      await Promise.all([waits, gone]);
    });
  },
  // Whose lease is lost.
  async (key) => {
    const work = (lease) => new Promise((resolve) => lease.signal.addEventListener('abort', resolve));
    await locks.using(key, { ...options, maxHold: 1 }, work).catch(count);
  },
  // Who tries once, and who waits in vain.
  async (key) => {
    const lease = await locks.acquire(key, options);
    await elsewhere.acquire(key, { wait: 0 }).catch(count);
    await locks.acquire(key, { wait: 1, signal: lasting }).catch(count);
    await lease.release();
  },
];
/** Two processes hand a key to each other: stores that are polled take their time. */
const acrossProcesses = async (key) =>
  Promise.all([locks, elsewhere].map((one) => one.using(key, options, () => undefined)));

let next = 0;
async function cycle(many) {
  const until = next + many;
  const worker = async (name) => {
    for (let i = next++; i < until; i = next++) {
      const kind = i % 100 === 0 ? acrossProcesses : KINDS[i % KINDS.length];
      await kind(`key ${name} ${i % 7}`);
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, (_, name) => worker(name)));
  next = until;
}

async function heapUsed() {
  // What settled promises still hold on to goes with the end of the turn.
  for (let i = 0; i < 3; i++) {
    await setImmediate();
    globalThis.gc();
  }
  return process.memoryUsage().heapUsed;
}

// Nobody waits for a lease to be lost: no timer of the library's keeps the process for that.
const work = setInterval(() => undefined, 60_000);
const window = Math.ceil(cycles / WINDOWS);
// What is compiled, and what pools grow to, is no leak.
await cycle(2 * window);
const listenersBefore = listeners();
let bytesPerCycle = Infinity;
let attempts = 0;
for (; attempts < ATTEMPTS && bytesPerCycle >= mostBytesPerCycle; attempts++) {
  const heap = [await heapUsed()];
  for (let i = 0; i < WINDOWS; i++) {
    await cycle(window);
    heap.push(await heapUsed());
  }
  bytesPerCycle = slope(heap) / window;
}
const report = {
  cycles: attempts * WINDOWS * window,
  bytesPerCycle,
  refused,
  counts: [locks.counts(), elsewhere.counts()],
  onLasting: getEventListeners(lasting, 'abort').length,
  onProcess: listeners() - listenersBefore,
  inMemory: backend.size ?? 0,
};
await Promise.all([locks.close(), elsewhere.close()]);
clearInterval(work);
console.log(JSON.stringify(report));

function listeners() {
  return process.eventNames().reduce((sum, name) => sum + process.listenerCount(name), 0);
}

/** The median of the slopes of all pairs (Theil and Sen): one window with another's garbage in it does not count. */
function slope(values) {
  const slopes = values.flatMap((to, j) => values.slice(0, j).map((from, i) => (to - from) / (j - i)));
  return slopes.sort((a, b) => a - b)[Math.floor(slopes.length / 2)];
}
