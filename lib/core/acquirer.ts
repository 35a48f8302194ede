import { LockShutdownError } from './contract/errors.js';
import { sortInLockOrder, toStoreKey } from './contract/key.js';
import type { Settings } from './contract/options.js';
import { createLockUpgradeError, createPermitUpgradeError, createSelfDeadlockError } from './contract/usage-errors.js';
import type { LockerContext } from './lease/context.js';
import { findInheritedLease, findJoinableLease, getLeaseScope, isSeparateCaller } from './lease/current-lease.js';
import type { HeldLease } from './lease/held-lease.js';
import { joinLease } from './lease/reentrant-lease.js';
import type { InternalLease } from './lease/internal-lease.js';
import { PublisherWait } from './publisher-wait.js';
import type { KeyQueueRegistry } from './queue/key-queue-registry.js';
import { releaseUnused } from './stale-lease-retry.js';

/** If earlier keys have left less of the wait than this, a missing reply does not show that the backend is down. */
const MIN_SILENCE_MS = 500;

/**
 * Acquires leases for a caller. It checks the lock order first. If the current async context already holds the key and
 * `mayJoin` is set, the caller joins that lease as a reentrant call. Otherwise the caller enters the key's local queue.
 */
export class Acquirer {
  readonly #publisherWait: PublisherWait;

  constructor(
    private readonly context: LockerContext,
    private readonly locker: { readonly isClosed: boolean },
    private readonly queues: KeyQueueRegistry,
  ) {
    this.#publisherWait = new PublisherWait(locker, queues);
  }

  /**
   * Neither this method nor its callees are `async`: nearly every acquisition uses them, and extra promises are slow.
   */
  acquire(key: string, settings: Settings, mayJoin: boolean): Promise<InternalLease> {
    this.#checkOrder(key, settings);
    if (!mayJoin || !isSeparateCaller()) return this.joinOrEnqueue(key, settings, mayJoin);
    return this.#publisherWait.run([key], settings, (attempt) => this.joinOrEnqueue(key, attempt, true));
  }

  /** Acquires several keys, or none of them. */
  acquireAll(keys: readonly string[], settings: Settings, mayJoin: boolean): Promise<InternalLease[]> {
    // Validates all keys before the first one is acquired.
    for (const key of keys) toStoreKey(settings.namespace, key);
    this.#checkOrder(keys, settings);
    if (!mayJoin || !isSeparateCaller()) return this.#acquireAll(keys, settings, mayJoin);
    return this.#publisherWait.run(keys, settings, (attempt) => this.#acquireAll(keys, attempt, true));
  }

  /**
   * Usually all keys are free, so they are first requested together without waiting, in one round
   * trip. If any key is busy, the others are released and all are acquired one by one in byte order, because waiting
   * for them concurrently could deadlock.
   */
  async #acquireAll(keys: readonly string[], settings: Settings, mayJoin: boolean): Promise<InternalLease[]> {
    const { clock } = this.context;
    const deadline = clock.mono() + settings.waitMs;
    const orderedKeys = sortInLockOrder(keys);
    let held: Settings['held'] = getLeaseScope();
    // Callers with `wait: 0` skip the concurrent attempt: two of them could each get some of the keys, and both fail.
    if (orderedKeys.length > 1 && settings.waitMs > 0) {
      const leases = await this.#tryAcquireConcurrently(
        orderedKeys,
        { ...settings, held, waitMs: 0, trialUntil: deadline },
        mayJoin,
      );
      if (leases) return leases;
    }
    const leases: InternalLease[] = [];
    const lateAt = clock.mono() + settings.waitMs / 2;
    try {
      for (const key of orderedKeys) {
        const waitMs = settings.waitMs === 0 ? 0 : Math.max(1, deadline - clock.mono());
        const isLate = leases.length > 0 && clock.mono() > lateAt && waitMs < MIN_SILENCE_MS;
        const lease = await this.joinOrEnqueue(key, { ...settings, waitMs, held, isLate }, mayJoin);
        leases.push(lease);
        held = { lease, outer: held };
      }
      // The first lease may have been lost during the wait for the last one.
      for (const lease of leases) lease.assertHeld();
      return leases;
    } catch (error) {
      await releaseUnused(leases);
      throw error;
    }
  }

  /** Acquires a new exclusive lease. Throws instead of joining a lease that the current async context holds. */
  async acquireExclusive(key: string, storeKey: string, settings: Settings): Promise<HeldLease> {
    if (findJoinableLease(this.locker, storeKey)) throw createSelfDeadlockError(this.#errorContext(storeKey));
    this.#checkOrder(key, settings);
    this.assertOpen(storeKey);
    return await this.queues.getOrCreate(storeKey).enqueue(key, { ...settings, held: getLeaseScope() }, false);
  }

  /** Like {@link acquire}, without the lock-order check. */
  joinOrEnqueue(key: string, settings: Settings, mayJoin: boolean): Promise<InternalLease> {
    const storeKey = toStoreKey(settings.namespace, key);
    const held = settings.held ?? getLeaseScope();
    let ownLease = held && findJoinableLease(this.locker, storeKey);
    if (settings.reentrant !== undefined) ownLease ??= findInheritedLease(this.locker, storeKey);
    if (ownLease && settings.reentrant !== false) {
      if (ownLease.mode === 'shared' && settings.mode === 'exclusive')
        throw createLockUpgradeError(this.#errorContext(storeKey));
      if (mayJoin && ownLease.mode === 'shared' && settings.permits < ownLease.permits)
        throw createPermitUpgradeError(this.#errorContext(storeKey));
      if (mayJoin) return joinLease(ownLease, key, settings);
      if (settings.waitMs > 0) throw createSelfDeadlockError(this.#errorContext(storeKey));
    }
    this.assertOpen(storeKey);
    const queue = this.queues.getOrCreate(storeKey, settings);
    if (ownLease) return queue.enqueue(key, { ...settings, held, awaitedLease: ownLease }, !mayJoin);
    return queue.enqueue(key, held === settings.held ? settings : { ...settings, held }, !mayJoin);
  }

  assertOpen(storeKey: string): void {
    if (this.locker.isClosed) throw new LockShutdownError(this.#errorContext(storeKey));
  }

  /**
   * @returns `undefined` if any key is busy or its request fails. The ordered attempt that follows reports the reason
   */
  async #tryAcquireConcurrently(
    keys: readonly string[],
    trialSettings: Settings,
    mayJoin: boolean,
  ): Promise<InternalLease[] | undefined> {
    const results = await Promise.allSettled(
      keys.map(async (key) => await this.joinOrEnqueue(key, trialSettings, mayJoin)),
    );
    const leases = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
    if (leases.length === keys.length && leases.every((lease) => lease.isSafe)) return leases;
    await releaseUnused(leases);
    return undefined;
  }

  /** @throws LockUsageError if `checkOrder` is enabled and waiting for these keys could deadlock */
  #checkOrder(keys: string | readonly string[], settings: Settings): void {
    const { order } = this.context;
    // A caller that does not wait cannot deadlock.
    if (!order || settings.waitMs === 0) return;
    const held = getLeaseScope();
    if (!held && !isKeyList(keys)) return;
    const orderedKeys = isKeyList(keys) ? sortInLockOrder(keys) : [keys];
    const storeKeys = orderedKeys.map((key) => toStoreKey(settings.namespace, key));
    const ownKeys = storeKeys.filter((key) => !findInheritedLease(this.locker, key));
    if (settings.reentrant) order.check(ownKeys, held, settings);
    else order.check(storeKeys, held, settings, settings.reentrant === undefined && ownKeys.length < storeKeys.length);
  }

  #errorContext(storeKey: string): { readonly key: string; readonly backend: string } {
    return { key: storeKey, backend: this.context.backend.name };
  }
}

export function isKeyList(keys: string | readonly string[]): keys is readonly string[] {
  return Array.isArray(keys);
}
