import { MemoryBackend } from '../../../../lib/backends/memory/memory.backend.js';
import {
  type CallOptions,
  type Lease,
  type LockBackend,
  Locker,
  type LockerOptions,
} from '../../../../lib/core/index.js';
import { FakeClock } from '../../../../lib/testing/fakes/fake-clock.js';
import { blackhole, FaultyBackend } from '../../../support/core/faulty-backend.js';
import { gate, watch } from '../../../support/core/fixture.js';

/** The longest time until a lock appears in a heartbeat. */
export const VISIBLE_MS = 2_000;

/** A Locker that simulates one process. */
export class Process {
  readonly logs: string[] = [];
  readonly backend: FaultyBackend;
  readonly locks: Locker;

  constructor(clock: FakeClock, real: LockBackend, options: LockerOptions) {
    this.backend = new FaultyBackend(clock, real);
    this.locks = new Locker(this.backend, {
      clock,
      checkOrder: false,
      logger: { warn: (message) => void this.logs.push(message) },
      ...options,
    });
  }

  /** Starts a call that holds `key` until `finish()`, and ignores its signal. */
  hold(key: string, options: CallOptions = {}) {
    const { opened, open } = gate();
    const call = { lease: undefined as Lease | undefined, finish: open };
    const result = watch(
      this.locks.using(key, options, (lease) => {
        call.lease = lease;
        return opened;
      }),
    );
    return Object.assign(call, { result });
  }

  /** From now on, no request of this process reaches the backend. */
  disconnect(): void {
    for (const operation of ['acquire', 'renew', 'release', 'readMark', 'replaceMark'] as const)
      this.backend.always[operation] = blackhole;
  }

  reconnect(): void {
    for (const operation of ['acquire', 'renew', 'release', 'readMark', 'replaceMark'] as const)
      this.backend.always[operation] = undefined as never;
  }
}

/** Simulated processes that share a memory backend and a fake clock. */
export class Fleet {
  readonly clock = new FakeClock();
  readonly real = new MemoryBackend(this.clock);

  start(instance: string, options: LockerOptions = {}): Process {
    return new Process(this.clock, this.real, { instance, ...options });
  }

  /** Advances the clock in small steps until `promise` settles. */
  async finish<T>(promise: Promise<T>): Promise<T> {
    const seen = watch(promise);
    await this.clock.advance(0);
    for (let step = 0; seen.state === 'pending' && step < 2_000; step++) await this.clock.advance(10);
    if (seen.state === 'pending') throw new Error('The promise did not settle within 20 s on the fake clock.');
    return await promise;
  }
}
