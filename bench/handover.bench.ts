import { subscribe } from 'node:diagnostics_channel';
import { Mutex } from 'async-mutex';
import { Locker } from 'nestjs-locked/core';
import { memory } from 'nestjs-locked/memory';
import type { Benchmark, Metrics } from './support/benchmark.js';
import { runInChild } from './support/child.js';

const WORKERS = 100;
const TURNS = 3_000;

type Lock = (work: () => Promise<void>) => Promise<void>;

/** Each turn reads a counter, yields, and writes it back, so overlapping holders cause a lost update. */
async function measureTurns(lock: Lock, turns: number): Promise<Metrics> {
  let counter = 0;
  const work = async (): Promise<void> => {
    const seen = counter;
    await Promise.resolve();
    counter = seen + 1;
  };
  const worker = async (): Promise<void> => {
    for (let turn = 0; turn < turns; turn++) await lock(work);
  };
  const start = performance.now();
  await Promise.all(Array.from({ length: WORKERS }, worker));
  const seconds = (performance.now() - start) / 1000;
  if (counter !== WORKERS * turns) throw new Error(`${String(WORKERS * turns - counter)} updates were lost`);
  return { 'turns/s': counter / seconds };
}

async function warmUpAndMeasure(lock: Lock): Promise<Metrics> {
  await measureTurns(lock, TURNS / 10);
  return await measureTurns(lock, TURNS);
}

export async function asyncMutex(): Promise<Metrics> {
  const mutex = new Mutex();
  return await warmUpAndMeasure((work) => mutex.runExclusive(work));
}

export async function locked(): Promise<Metrics> {
  const events = { granted: 0, released: 0 };
  subscribe('nestjs-locked:granted', () => events.granted++);
  subscribe('nestjs-locked:released', () => events.released++);
  const locks = new Locker(memory());
  const metrics = await warmUpAndMeasure((work) => locks.using('key', work));
  await locks.close();
  if (events.granted !== events.released) throw new Error('The numbers of granted and released events differ.');
  return metrics;
}

export const localHandover: Benchmark = {
  name: 'One key, 100 workers, one process, in memory',
  settings: 'tokens, deadlines and telemetry (two subscribers) enabled; default local handover: 64 turns, 25 ms',
  cases: {
    'async-mutex runExclusive': () => runInChild('handover.bench', asyncMutex, undefined),
    'nestjs-locked using': () => runInChild('handover.bench', locked, undefined),
  },
};
