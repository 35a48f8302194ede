import type { LockerContext } from '../../lease/context.js';
import { runHolding } from '../../lease/current-lease.js';
import { isLockError, LockBusyError } from '../../contract/errors.js';
import type { LiveLease } from '../../lease/live-lease.js';
import type { Settings } from '../../contract/options.js';
import type { CacheEntry, Found } from './cache.entry.js';

/** The lock cannot be had just now. Then the value is loaded without it: twice is waste, not harm. */
const DONE_WITHOUT = new Set(['LOCK_BACKEND', 'LOCK_BUSY', 'LOCK_TIMEOUT', 'LOCK_QUOTA']);

interface Lock {
  readonly lease: LiveLease;
  /** Another one had it when this process came. */
  readonly hasWaited: boolean;
}

export interface Loaded {
  readonly value: unknown;
  /** Whether the next caller finds it in the cache. */
  readonly isKept: boolean;
}

/** One attempt of this process to get a newer value. All its callers share what comes of it. */
export class Load {
  constructor(
    private readonly context: LockerContext,
    private readonly locker: object,
    private readonly entry: CacheEntry,
    /** What the caller has found. */
    private readonly seen: Found,
    private readonly settings: Settings,
    private readonly take: (settings: Settings) => Promise<LiveLease>,
    private readonly work: () => Promise<unknown>,
  ) {}

  /**
   * @param onUseless told when another process has loaded the value, and this one cannot see it
   * @throws what `work` throws; LockShutdownError
   */
  async run(onUseless: () => void): Promise<Loaded> {
    const lock = await this.#lock();
    if (!lock) return await this.runAlone();
    const { lease, hasWaited } = lock;
    try {
      const found = await this.entry.read();
      if (this.#isNews(found)) return { value: found.value, isKept: true };
      // Whoever had the lock has written something there, if it has this cache, too.
      const isUseless = hasWaited && found.state === 'missing' && !this.entry.explains(found);
      if (!isUseless) return await this.#loadHolding(lease, found);
    } finally {
      await lease[Symbol.asyncDispose]();
    }
    onUseless();
    return await this.runAlone();
  }

  /** Without the lock. */
  runAlone(): Promise<Loaded> {
    // No line knows of it: the store tells `close()`.
    return this.context.store.background.track(this.#loadAlone());
  }

  async #loadAlone(): Promise<Loaded> {
    const found = this.seen.state === 'unknown' ? this.seen : await this.entry.read();
    if (this.#isNews(found)) return { value: found.value, isKept: true };
    return await this.#keep(await this.work(), found);
  }

  async #loadHolding(lease: LiveLease, found: Found): Promise<Loaded> {
    // A cache that does not answer would only keep the callers waiting.
    if (found.state !== 'unknown') await this.entry.begin(found);
    const value = await runHolding(this.locker, [lease], this.work);
    try {
      lease.assertHeld();
    } catch {
      // This process was stopped, and another one has loaded a newer value. The loss is told as that of every lease.
      return { value, isKept: false };
    }
    return await this.#keep(value, found);
  }

  async #keep(value: unknown, found: Found): Promise<Loaded> {
    const isToKeep = value !== undefined && found.state !== 'unknown';
    return { value, isKept: isToKeep && (await this.entry.put(value, found)) };
  }

  /** Somebody has loaded the value since the caller looked: that counts, whatever the clock of that process says. */
  #isNews({ state, date }: Found): boolean {
    if (state === 'missing' || state === 'unknown') return false;
    return state === 'fresh' || this.seen.state === 'missing' || date.at !== this.seen.date.at;
  }

  async #lock(): Promise<Lock | undefined> {
    try {
      return await this.#tryLock();
    } catch (error) {
      if (!isLockError(error) || !DONE_WITHOUT.has(error.code)) throw error;
      if (error.code === 'LOCK_BACKEND') this.context.telemetry.trouble(this.settings.label, error);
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
