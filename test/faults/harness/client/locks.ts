import { type LockBackend, type Lease, Locker, LockLostError } from 'nestjs-locked/core';
import { backendFromUrl } from '../../../support/clients/backend-from-url.js';
import { type Recorder, toSharedTime } from '../history/recorder.js';
import type { HeldLease } from './held-lease.js';
import { DecisionClock } from './decision.clock.js';
import { RecordingBackend } from './recording-backend.js';
import type { WorkerConfig } from '../workload/worker-config.js';

/** The locker of one worker process, on a backend that records every request. */
export class Locks {
  readonly locker: Locker;
  readonly #backend: RecordingBackend;

  private constructor(backend: LockBackend, recorder: Recorder, { leaseMs, waitMs, seed }: WorkerConfig) {
    const clock = new DecisionClock();
    this.#backend = new RecordingBackend(backend, recorder, clock);
    // Every second process disables local handover, so it releases the key to the backend after each turn.
    const handOver = seed % 2 === 0 ? undefined : false;
    this.locker = new Locker(this.#backend, { lease: leaseMs, wait: waitMs, handOver, clock });
  }

  static async open(config: WorkerConfig, recorder: Recorder): Promise<Locks> {
    return new Locks(await backendFromUrl(config.url), recorder, config);
  }

  async acquire(key: string, signal: AbortSignal): Promise<HeldLease> {
    return this.wrap(await this.locker.acquire(key, { signal }));
  }

  wrap(lease: Lease): HeldLease {
    const { token, signal } = lease;
    const { owner, first, bounds } = this.#backend.findHold(lease.storeKey, token);
    return {
      ...{ token, owner, isFirstTurn: token === first },
      deadline: () => toSharedTime(bounds().deadline),
      safeUntil: () => toSharedTime(bounds().safeUntil),
      onLost: (listener) => {
        const notify = (): void => {
          listener((signal.reason as LockLostError).reason);
        };
        if (signal.aborted) notify();
        else signal.addEventListener('abort', notify, { once: true });
      },
      isHeld: () => isHeld(lease),
      release: async () => (await lease.release()).released,
    };
  }

  close(): Promise<void> {
    return this.locker.close({ drain: '2s' });
  }
}

function isHeld(lease: Lease): boolean {
  try {
    lease.assertHeld();
    return true;
  } catch (error) {
    if (error instanceof LockLostError) return false;
    throw error;
  }
}
