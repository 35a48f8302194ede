import { setTimeout as pause } from 'node:timers/promises';
import { type CallOptions, Locker } from 'nestjs-locked/core';
import { monotonicMs } from './support/monotonic.js';
import { storeOf } from '../test/support/clients/store-of.js';
import { started } from './support/starting-line.js';

export interface Library {
  readonly url: string;
  /** Whether readers share the key; otherwise each has it alone. */
  readonly isShared: boolean;
  readonly readers: number;
  readonly ms: number;
}

/** In monotonic ms. */
export interface Write {
  readonly asked: number;
  readonly began: number;
  readonly ended: number;
}

export interface LibraryLog {
  /** How often each reader has read. */
  readonly reads: readonly number[];
  readonly writes: readonly Write[];
  /** Reads that saw the text half written. */
  readonly torn: number;
}

export const READ_MS = 20;
const WRITE_MS = 5;
const WRITE_EVERY_MS = 200;

/** Long enough that all connections are open and the code is compiled when the measurement begins. */
const REHEARSAL_MS = 500;

/** Readers of one process who want the key again and again, and a writer who wants it now and then. */
export async function read({ url, isShared, readers, ms }: Library): Promise<LibraryLog> {
  const locks = new Locker(await storeOf(url), { wait: '1m' });
  const options: CallOptions = isShared ? { mode: 'shared' } : {};
  await play(locks, 'rehearsal', options, readers, REHEARSAL_MS);
  await started();
  const log = await play(locks, 'text', options, readers, ms);
  await locks.close();
  return log;
}

async function play(
  locks: Locker,
  key: string,
  options: CallOptions,
  readers: number,
  ms: number,
): Promise<LibraryLog> {
  const text = { begun: 0, ended: 0 };
  const reads = Array.from({ length: readers }, () => 0);
  const writes: Write[] = [];
  let torn = 0;
  const end = performance.now() + ms;
  const reader = async (_: unknown, i: number): Promise<void> => {
    while (performance.now() < end) {
      await locks.using(key, options, async () => {
        if (performance.now() >= end) return;
        const { begun } = text;
        await pause(READ_MS);
        if (text.ended !== begun) torn++;
        reads[i] = (reads[i] ?? 0) + 1;
      });
    }
  };
  const writer = async (): Promise<void> => {
    while (performance.now() < end) {
      await pause(WRITE_EVERY_MS);
      const asked = monotonicMs();
      await locks.using(key, async () => {
        const began = monotonicMs();
        text.begun++;
        await pause(WRITE_MS);
        text.ended++;
        writes.push({ asked, began, ended: monotonicMs() });
      });
    }
  };
  await Promise.all([...reads.map(reader), writer()]);
  return { reads, writes, torn };
}
