import { LockQuotaError, LockShutdownError } from '../contract/errors.js';
import type { Settings } from '../contract/options.js';
import { DEFAULT_SETTINGS } from '../contract/prepare.js';
import { createSharedUnsupportedError } from '../contract/usage-errors.js';
import type { LockerContext } from '../lease/context.js';
import { YoungMap } from '../util/young-map.js';
import { ExclusiveKeyQueue } from './exclusive-key-queue.js';
import type { KeyQueue } from './key-queue.js';
import { SharedKeyQueue } from './shared-key-queue.js';

/** The lines of one Locker, one per key and mode. A line exists while its key is held or waited for. */
export class KeyQueueRegistry {
  readonly #lines = new YoungMap<string, KeyQueue>();
  #onEmpty: (() => void) | undefined;

  constructor(private readonly context: LockerContext) {}

  /** Returns the line of a key, and creates it if there is none. */
  getOrCreate(storeKey: string, { mode, permits }: Pick<Settings, 'mode' | 'permits'> = DEFAULT_SETTINGS): KeyQueue {
    // Keys contain no control characters, so the names cannot collide.
    const name = mode === 'exclusive' ? storeKey : `${storeKey}\n${String(permits)}`;
    let line = this.#lines.get(name);
    if (!line) {
      const { quota } = this.context;
      const { backend } = this.context.client;
      // Counting lines instead of leases enforces the quota even when many callers acquire concurrently.
      if (this.#lines.size >= quota.held)
        throw new LockQuotaError('keys held or waited for', quota.held, { key: storeKey, backend: backend.name });
      if (mode === 'shared' && backend.shares !== true)
        throw createSharedUnsupportedError({ key: storeKey, backend: backend.name });
      line = new (mode === 'shared' ? SharedKeyQueue : ExclusiveKeyQueue)(this.context, storeKey, () => {
        this.#lines.delete(name);
        if (this.#lines.size === 0) this.#onEmpty?.();
      });
      this.#lines.set(name, line);
    }
    return line;
  }

  /** Shortens all current and future waits to at most `ms`. */
  capWaits(ms: number): void {
    this.context.maxWaitMs = ms;
    const until = this.context.clock.mono() + ms;
    for (const line of this.#lines.values()) line.capWaits(until);
  }

  /** Rejects all waiters, and resolves when no key is held any more. Leases that are still held after `drainMs` are revoked. */
  async drain(drainMs: number): Promise<void> {
    for (const line of this.#lines.values()) line.rejectWaiters(new LockShutdownError());
    const empty = new Promise<void>((resolve) => {
      this.#onEmpty = resolve;
      if (this.#lines.size === 0) resolve();
    });
    const revokeAll = (): void => {
      for (const line of this.#lines.values()) line.revoke('shutdown');
    };
    const timer = this.context.clock.setTimer(revokeAll, drainMs, true);
    await empty;
    timer.cancel();
  }
}
