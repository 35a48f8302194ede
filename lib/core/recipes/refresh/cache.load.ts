import type { LockerContext } from '../../lease/context.js';
import { runWithLeases } from '../../lease/current-lease.js';
import { isLockError, LockBusyError } from '../../contract/errors.js';
import type { InternalLease } from '../../lease/internal-lease.js';
import type { Settings } from '../../contract/options.js';
import type { CacheEntry, CacheSnapshot } from './cache.entry.js';

/** The lock cannot be had just now. Then the value is loaded without it: twice is waste, not harm. */
const DONE_WITHOUT = new Set(['LOCK_BACKEND', 'LOCK_BUSY', 'LOCK_TIMEOUT', 'LOCK_QUOTA']);

interface Lock {
  readonly lease: InternalLease;
  /** Another one had it when this process came. */
  readonly hasWaited: boolean;
}

export interface LoadResult {
  readonly value: unknown;
  /** Whether the next caller finds it in the cache. */
  readonly isCached: boolean;
}

/** One attempt of this process to get a newer value. All its callers share what comes of it. */
export class CacheLoad {
  constructor(
    private readonly context: LockerContext,
    private readonly locker: object,
    private readonly entry: CacheEntry,
    /** What the caller has found. */
    private readonly seen: CacheSnapshot,
    private readonly settings: Settings,
    private readonly take: (settings: Settings) => Promise<InternalLease>,
    private readonly work: () => Promise<unknown>,
  ) {}

  /**
   * @param onUseless told when another process has loaded the value, and this one cannot see it
   * @throws what `work` throws; LockShutdownError
   */
  async run(onUseless: () => void): Promise<LoadResult> {
    const lock = await this.#lock();
    if (!lock) return await this.runWithoutLock();
    const { lease, hasWaited } = lock;
    try {
      const found = await this.entry.read();
      if (this.#isNews(found)) return { value: found.value, isCached: true };
      // Whoever had the lock has written something there, if it has this cache, too.
      const isUseless = hasWaited && found.state === 'missing' && !this.entry.isMissExpected(found);
      if (!isUseless) return await this.#loadHolding(lease, found);
    } finally {
      await lease[Symbol.asyncDispose]();
    }
    onUseless();
    return await this.runWithoutLock();
  }

  /** Without the lock. */
  runWithoutLock(): Promise<LoadResult> {
    // No line knows of it: the store tells `close()`.
    return this.context.client.background.track(this.#loadAlone());
  }

  async #loadAlone(): Promise<LoadResult> {
    const found = this.seen.state === 'unknown' ? this.seen : await this.entry.read();
    if (this.#isNews(found)) return { value: found.value, isCached: true };
    return await this.#keep(await this.work(), found);
  }

  async #loadHolding(lease: InternalLease, found: CacheSnapshot): Promise<LoadResult> {
    // A cache that does not answer would only keep the callers waiting.
    if (found.state !== 'unknown') await this.entry.markLoading(found);
    const value = await runWithLeases(this.locker, [lease], this.work);
    try {
      lease.assertHeld();
    } catch {
      // This process was stopped, and another one has loaded a newer value. The loss is told as that of every lease.
      return { value, isCached: false };
    }
    return await this.#keep(value, found);
  }

  async #keep(value: unknown, found: CacheSnapshot): Promise<LoadResult> {
    const isToKeep = value !== undefined && found.state !== 'unknown';
    return { value, isCached: isToKeep && (await this.entry.write(value, found)) };
  }

  /** Somebody has loaded the value since the caller looked: that counts, whatever the clock of that process says. */
  #isNews({ state, metadata: date }: CacheSnapshot): boolean {
    if (state === 'missing' || state === 'unknown') return false;
    return state === 'fresh' || this.seen.state === 'missing' || date.at !== this.seen.metadata.at;
  }

  async #lock(): Promise<Lock | undefined> {
    try {
      return await this.#tryLock();
    } catch (error) {
      if (!isLockError(error) || !DONE_WITHOUT.has(error.code)) throw error;
      if (error.code === 'LOCK_BACKEND') this.context.telemetry.backgroundError(this.settings.label, error);
      return undefined;
    }
  }

  async #tryLock(): Promise<Lock> {
    try {
      return { lease: await this.take({ ...this.settings, waitMs: 0, trialUntil: Infinity }), hasWaited: false };
    } catch (error) {
      if (!(error instanceof LockBusyError)) throw error;
    }
    return { lease: await this.take(this.settings), hasWaited: true };
  }
}
