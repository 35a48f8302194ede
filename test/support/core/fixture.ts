import { setImmediate } from 'node:timers/promises';
import { runInThisContext } from 'node:vm';
import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import { Locker, type LockerOptions } from '../../../lib/core/index.js';
import { FakeClock } from '../../../lib/testing/fakes/fake-clock.js';
import { FaultyBackend } from './faulty-backend.js';

/** The timing of the default 10 s lease. The holder's deadline is at 9.9 s, and the lease counts as lost at 8.9 s. */
export const LEASE = { ms: 10_000, deadline: 9_900, margin: 1_000, safe: 8_900 } as const;

/** A Locker on a fault-injecting memory backend, with a clock that only advances when the test advances it. */
export class Fixture {
  readonly clock = new FakeClock();
  readonly real = new MemoryBackend(this.clock);
  readonly backend = new FaultyBackend(this.clock, this.real);
  readonly locker: Locker;

  constructor(options: LockerOptions = {}) {
    this.locker = new Locker(this.backend, { clock: this.clock, ...options });
  }

  /** Creates a Locker that simulates another process on the same backend. */
  createLocker(options: LockerOptions = {}): Locker {
    return new Locker(new FaultyBackend(this.clock, this.real), { clock: this.clock, ...options });
  }

  /** Acquires and releases `key` from another process. Returns the token, or `undefined` if the key is held. */
  async probeToken(key: string): Promise<bigint | undefined> {
    const lease = await this.createLocker().tryAcquire(key);
    await lease?.release();
    return lease?.token;
  }

  /** Lets pending promises settle without advancing the clock. */
  async settle(): Promise<void> {
    for (let i = 0; i < 5; i++) await setImmediate();
  }

  /** Advances the clock so that leftover timers expire, then counts the timers, leases, waiters and backend entries. */
  async countLeaks(): Promise<{ timers: number; held: number; waiting: number; backend: number }> {
    await this.clock.advance(60_000);
    return { timers: this.clock.pendingTimers, ...this.locker.counts(), backend: this.real.size };
  }
}

export const NO_LEAKS = { timers: 0, held: 0, waiting: 0, backend: 0 } as const;

/** Returns an object that tracks the state of `promise`, so that a test can inspect it synchronously. */
export function watch<T>(promise: Promise<T>): { state: 'pending' | 'done' | 'failed'; value?: T; error?: unknown } {
  const seen: { state: 'pending' | 'done' | 'failed'; value?: T; error?: unknown } = { state: 'pending' };
  promise.then(
    (value) => Object.assign(seen, { state: 'done', value }),
    (error: unknown) => Object.assign(seen, { state: 'failed', error }),
  );
  return seen;
}

/** Creates a promise, `opened`, that resolves when the test calls `open()`. */
export function gate(): { readonly opened: Promise<void>; open(): void } {
  let open!: () => void;
  const opened = new Promise<void>((resolve) => (open = resolve));
  return { opened, open };
}

/** Returns the error that `promise` rejects with. Throws if it resolves. */
export async function failure(promise: Promise<unknown>): Promise<unknown> {
  try {
    await promise;
  } catch (error) {
    return error;
  }
  throw new Error('Expected the promise to reject, but it resolved.');
}

/** Returns Node's own `process`. Jest gives each test a copy, which receives no events. */
export function realProcess(): NodeJS.Process {
  return runInThisContext('process') as NodeJS.Process;
}

/** Collects the names of process warnings until `stop()`. Jest itself fails a test on an unhandled rejection. */
export function listenForWarnings(): { readonly seen: unknown[]; stop(): void } {
  const nodeProcess = realProcess();
  const seen: unknown[] = [];
  const onWarning = ({ name }: Error): void => {
    if (name !== 'ExperimentalWarning') seen.push(name);
  };
  nodeProcess.on('warning', onWarning);
  return { seen, stop: () => void nodeProcess.off('warning', onWarning) };
}
