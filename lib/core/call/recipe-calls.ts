import { LockBusyError } from '../contract/errors.js';
import { toStoreKey } from '../contract/key.js';
import type { Settings } from '../contract/options.js';
import type { LockerContext } from '../lease/context.js';
import type { HeldLease } from '../lease/held-lease.js';
import type { InternalLease } from '../lease/internal-lease.js';
import type { KeyQueueRegistry } from '../queue/key-queue-registry.js';
import type { Acquirer } from './acquirer.js';
import type { Call } from './call.js';
import type { CallList } from './call-list.js';
import { HolderWatch } from './holder-watch.js';

/** The lock under which `refresh()` loads a value. */
export interface LoadLock {
  readonly lease: InternalLease;
  /** Whether the call has waited for a holder that was running until it released the lock. */
  readonly followsRelease: boolean;
}

/** The calls of jobs, leaders, `once()` and `refresh()`. Each recipe runs its callback and releases its lease itself. */
export class RecipeCalls {
  constructor(
    private readonly context: LockerContext,
    private readonly calls: CallList,
    private readonly acquirer: Acquirer,
    private readonly queues: KeyQueueRegistry,
  ) {}

  /** Waits for the key of a job or a leader, which is unrelated to the locks of the current async context. */
  compete(key: string, storeKey: string, settings: Settings): Promise<HeldLease> {
    return this.#acquire(settings, (call) => {
      call.held = undefined;
      return this.queues.getOrCreate(storeKey).enqueue(key, call);
    });
  }

  /** Acquires a new exclusive lease. Throws instead of joining a lease that the current async context holds. */
  acquireExclusive(key: string, storeKey: string, settings: Settings): Promise<HeldLease> {
    return this.#acquire(settings, (call) => this.acquirer.acquireExclusive(call, key, storeKey));
  }

  /**
   * Acquires the lock of a cache entry, without a check of the lock order. It first tries without waiting, to learn
   * whether the key has a holder, and when that holder's lease ends. It then waits, and watches that holder.
   */
  async acquireForLoad(key: string, settings: Settings): Promise<LoadLock> {
    let followsRelease = false;
    const lease = await this.#acquire(settings, async (call) => {
      let remainingMs: number;
      try {
        return await call.tryOnce(Infinity, () => this.acquirer.joinOrEnqueue(call, key));
      } catch (error) {
        if (!(error instanceof LockBusyError)) throw error;
        remainingMs = error.remainingMs ?? settings.leaseMs;
      }

      call.restartWait();
      const storeKey = toStoreKey(settings.namespace, key);
      const holder = new HolderWatch(this.context, storeKey, settings.leaseMs, call.since + remainingMs);

      try {
        return await this.acquirer.joinOrEnqueue(call, key);
      } finally {
        holder.stop();
        followsRelease = !holder.mayHaveStalled;
      }
    });
    return { lease, followsRelease };
  }

  async #acquire<L extends InternalLease>(settings: Settings, acquire: (call: Call) => Promise<L>): Promise<L> {
    const call = this.calls.start('recipe', settings);
    let lease: L;
    try {
      lease = await acquire(call);
    } catch (error) {
      call.onRefused(error);
      throw error;
    }

    call.onGranted([lease]);
    return lease;
  }
}
