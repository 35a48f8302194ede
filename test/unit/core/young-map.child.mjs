// Prints how many bytes of each lock survive into V8's old generation. It uses the built package, and needs --expose-gc.
import { GCProfiler } from 'node:v8';
import { Locker } from 'nestjs-locked/core';
import { memory } from 'nestjs-locked/memory';

const WORKERS = 64;
const ROUNDS = 1_000;

const locks = new Locker(memory());
const work = async (_, worker) => {
  for (let round = 0; round < ROUNDS; round++) await (await locks.acquire(String(worker))).release();
};
const run = () => Promise.all(Array.from({ length: WORKERS }, work));
const oldBytes = ({ heapSpaceStatistics }) =>
  heapSpaceStatistics.find(({ spaceName }) => spaceName === 'old_space').spaceUsedSize;

await run();
// The Locker of a running application is old.
globalThis.gc();
globalThis.gc();
const profiler = new GCProfiler();
profiler.start();
await run();
const growths = profiler.stop().statistics.map(({ beforeGC, afterGC }) => oldBytes(afterGC) - oldBytes(beforeGC));
if (growths.length === 0) throw new Error('No garbage was collected.');
console.log(growths.reduce((sum, bytes) => sum + Math.max(0, bytes), 0) / (WORKERS * ROUNDS));
await locks.close();
