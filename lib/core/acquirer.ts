import { LockShutdownError } from './contract/errors.js';
import { sortInLockOrder, toStoreKey } from './contract/key.js';
import type { Settings } from './contract/options.js';
import { createLockUpgradeError, createSelfDeadlockError } from './contract/usage-errors.js';
import type { LockerContext } from './lease/context.js';
import { findJoinableLease, getLeaseScope } from './lease/current-lease.js';
import type { HeldLease } from './lease/held-lease.js';
import { joinLease } from './lease/reentrant-lease.js';
import type { InternalLease } from './lease/internal-lease.js';
import type { KeyQueueRegistry } from './queue/key-queue-registry.js';
import { releaseUnused } from './stale-lease-retry.js';

/**
 * Gets a caller its leases: checks the lock order, then joins the lease that the running work already holds (reentrancy, if
 * `mayJoin`), or queues the caller in the key's line.
 */
export class Acquirer {
  constructor(
    private readonly context: LockerContext,
    private readonly locker: { readonly isClosed: boolean },
    private readonly queues: KeyQueueRegistry,
  ) {}

  /** Neither this method nor its callees are `async`: nearly every lock passes here, and each promise costs time. */
  acquire(key: string, settings: Settings, mayJoin: boolean): Promise<InternalLease> {
    this.#checkOrder(key, settings);
    return this.joinOrEnqueue(key, settings, mayJoin);
  }

  /**
   * Takes several keys. Usually all are free, so they are first requested together without waiting, in one round trip. If one is
   * busy, the others are released and all are taken one by one in byte order, because waiting for them concurrently could deadlock.
   */
  async acquireAll(keys: readonly string[], settings: Settings, mayJoin: boolean): Promise<InternalLease[]> {
    // Validates all keys before the first one is acquired.
    for (const key of keys) toStoreKey(settings.namespace, key);
    this.#checkOrder(keys, settings);
    const { clock } = this.context;
    const deadline = clock.mono() + settings.waitMs;
    const ordered = sortInLockOrder(keys);
    let held: Settings['held'] = getLeaseScope();
    // Among callers that do not wait, only the order guarantees that one of them gets all keys.
    if (ordered.length > 1 && settings.waitMs > 0) {
      const leases = await this.#tryTogether(ordered, { ...settings, held, waitMs: 0, trialUntil: deadline }, mayJoin);
      if (leases) return leases;
    }
    const leases: InternalLease[] = [];
    try {
      for (const key of ordered) {
        const waitMs = settings.waitMs === 0 ? 0 : Math.max(1, deadline - clock.mono());
        const lease = await this.joinOrEnqueue(key, { ...settings, waitMs, held }, mayJoin);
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

  /** Takes a new exclusive lease, and never joins one. */
  async acquireExclusive(key: string, storeKey: string, settings: Settings): Promise<HeldLease> {
    if (findJoinableLease(this.locker, storeKey)) throw createSelfDeadlockError(this.#where(storeKey));
    this.#checkOrder(key, settings);
    this.assertOpen(storeKey);
    return await this.queues.getOrCreate(storeKey).enqueue(key, settings, false);
  }

  /** Like {@link acquire}, without the lock-order check. */
  joinOrEnqueue(key: string, settings: Settings, mayJoin: boolean): Promise<InternalLease> {
    const storeKey = toStoreKey(settings.namespace, key);
    const held = settings.held ?? getLeaseScope();
    const own = held && findJoinableLease(this.locker, storeKey);
    if (own?.mode === 'shared' && settings.mode === 'exclusive') throw createLockUpgradeError(this.#where(storeKey));
    if (own && mayJoin) return joinLease(own, key, settings);
    if (own && settings.waitMs > 0) throw createSelfDeadlockError(this.#where(storeKey));
    this.assertOpen(storeKey);
    const line = this.queues.getOrCreate(storeKey, settings);
    return line.enqueue(key, held === settings.held ? settings : { ...settings, held }, !mayJoin);
  }

  assertOpen(storeKey: string): void {
    if (this.locker.isClosed) throw new LockShutdownError(this.#where(storeKey));
  }

  /** @returns `undefined` if a key is busy or fails. The ordered attempt that follows reports the reason */
  async #tryTogether(keys: readonly string[], trial: Settings, mayJoin: boolean): Promise<InternalLease[] | undefined> {
    const tries = await Promise.allSettled(keys.map(async (key) => await this.joinOrEnqueue(key, trial, mayJoin)));
    const leases = tries.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
    if (leases.length === keys.length && leases.every((lease) => lease.isSafe)) return leases;
    await releaseUnused(leases);
    return undefined;
  }

  /** @throws LockUsageError in development, if waiting for these keys could deadlock */
  #checkOrder(keys: string | readonly string[], settings: Settings): void {
    const { order } = this.context;
    // A caller that does not wait cannot deadlock.
    if (!order || settings.waitMs === 0) return;
    const held = getLeaseScope();
    if (!held && !isKeyList(keys)) return;
    const inOrder = isKeyList(keys) ? sortInLockOrder(keys) : [keys];
    const storeKeys = inOrder.map((key) => toStoreKey(settings.namespace, key));
    order.check(storeKeys, held, settings);
  }

  #where(storeKey: string): { readonly key: string; readonly backend: string } {
    return { key: storeKey, backend: this.context.backend.name };
  }
}

export function isKeyList(keys: string | readonly string[]): keys is readonly string[] {
  return Array.isArray(keys);
}
