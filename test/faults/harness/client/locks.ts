import { type LockBackend, type Lease, Locker, LockLostError } from 'nestjs-locked/core';
import { storeOf } from '../../../support/clients/store-of.js';
import { type Recorder, sharedMs } from '../history/recorder.js';
import type { Held } from './held.js';
import { DecisionClock } from './decision.clock.js';
import { RecordingBackend } from './recording-backend.js';
import type { Task } from '../workload/task.js';

/** The locker of one worker process, on a backend that records every request. */
export class Locks {
  readonly locker: Locker;
  readonly #backend: RecordingBackend;

  private constructor(backend: LockBackend, recorder: Recorder, { leaseMs, waitMs, seed }: Task) {
    const clock = new DecisionClock();
    this.#backend = new RecordingBackend(backend, recorder, clock);
    // Every other process gives the key back to the store after each turn.
    const handOver = seed % 2 === 0 ? undefined : false;
    this.locker = new Locker(this.#backend, { lease: leaseMs, wait: waitMs, handOver, clock });
  }

  static async open(task: Task, recorder: Recorder): Promise<Locks> {
    return new Locks(await storeOf(task.url), recorder, task);
  }

  async acquire(key: string, signal: AbortSignal): Promise<Held> {
    return this.held(await this.locker.acquire(key, { signal }));
  }

  held(lease: Lease): Held {
    const { token, signal } = lease;
    const { owner, first, bounds } = this.#backend.holdOf(lease.storeKey, token);
    return {
      ...{ token, owner, isFirstTurn: token === first },
      deadline: () => sharedMs(bounds().deadline),
      safeUntil: () => sharedMs(bounds().safeUntil),
      onLost: (listener) => {
        const tell = (): void => {
          listener((signal.reason as LockLostError).reason);
        };
        if (signal.aborted) tell();
        else signal.addEventListener('abort', tell, { once: true });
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
