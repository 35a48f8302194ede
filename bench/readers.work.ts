import { setTimeout as pause } from 'node:timers/promises';
import { type CallOptions, Locker } from 'nestjs-locked/core';
import { monotonicMs } from './support/monotonic.js';
import { backendFromUrl } from '../test/support/clients/backend-from-url.js';
import { waitForStart } from './support/start-barrier.js';

export interface ReadersOptions {
  readonly url: string;
  /** Whether readers take a shared lock instead of an exclusive one. */
  readonly isShared: boolean;
  readonly readers: number;
  readonly ms: number;
}

/** The times of one write, in monotonic ms. */
export interface Write {
  readonly requested: number;
  readonly began: number;
  readonly ended: number;
}

export interface ReadersLog {
  /** The number of reads by each reader. */
  readonly reads: readonly number[];
  readonly writes: readonly Write[];
  /** The number of reads that overlapped a write. */
  readonly torn: number;
}

export const READ_MS = 20;
const WRITE_MS = 5;
const WRITE_INTERVAL_MS = 200;

/** Long enough to open all connections and let Node compile the code before the measurement. */
const WARM_UP_MS = 500;

/** Runs the workers of one process: readers that lock the key in a loop, and one writer that locks it periodically. */
export async function runReadersAndWriter({ url, isShared, readers, ms }: ReadersOptions): Promise<ReadersLog> {
  const locks = new Locker(await backendFromUrl(url), { wait: '1m' });
  const options: CallOptions = isShared ? { mode: 'shared' } : {};
  await runPhase(locks, 'warm-up', options, readers, WARM_UP_MS);
  await waitForStart();
  const log = await runPhase(locks, 'text', options, readers, ms);
  await locks.close();
  return log;
}

async function runPhase(
  locks: Locker,
  key: string,
  options: CallOptions,
  readers: number,
  ms: number,
): Promise<ReadersLog> {
  const writeCounts = { begun: 0, ended: 0 };
  const reads = Array.from({ length: readers }, () => 0);
  const writes: Write[] = [];
  let torn = 0;
  const end = performance.now() + ms;
  const reader = async (_: unknown, i: number): Promise<void> => {
    while (performance.now() < end) {
      await locks.using(key, options, async () => {
        if (performance.now() >= end) return;
        const { begun } = writeCounts;
        await pause(READ_MS);
        if (writeCounts.ended !== begun) torn++;
        reads[i] = (reads[i] ?? 0) + 1;
      });
    }
  };
  const writer = async (): Promise<void> => {
    while (performance.now() < end) {
      await pause(WRITE_INTERVAL_MS);
      const requested = monotonicMs();
      await locks.using(key, async () => {
        const began = monotonicMs();
        writeCounts.begun++;
        await pause(WRITE_MS);
        writeCounts.ended++;
        writes.push({ requested, began, ended: monotonicMs() });
      });
    }
  };
  await Promise.all([...reads.map(reader), writer()]);
  return { reads, writes, torn };
}
