// Prints the bytes per lock that are promoted to V8's old generation. Uses the built package and needs --expose-gc.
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
// Promote the Locker to the old generation, as in a long-running application.
globalThis.gc();
globalThis.gc();
const profiler = new GCProfiler();
profiler.start();
await run();
const growths = profiler.stop().statistics.map(({ beforeGC, afterGC }) => oldBytes(afterGC) - oldBytes(beforeGC));
if (growths.length === 0) throw new Error('No garbage collection ran during the measurement.');
console.log(growths.reduce((sum, bytes) => sum + Math.max(0, bytes), 0) / (WORKERS * ROUNDS));
await locks.close();
