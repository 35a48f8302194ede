import { LockShutdownError } from './contract/errors.js';
import { inLockingOrder, storeKeyOf } from './contract/key.js';
import type { Settings } from './contract/options.js';
import { cannotBeAlone, waitsForItself } from './contract/refusals.js';
import type { LockerContext } from './lease/context.js';
import { findOwnLease, leasesAround } from './lease/current-lease.js';
import type { HeldLease } from './lease/held-lease.js';
import { join } from './lease/joined-lease.js';
import type { LiveLease } from './lease/live-lease.js';
import type { LineRegistry } from './queue/line-registry.js';
import { returnUnused } from './retake.js';

/**
 * Gets a caller its leases: checks the lock order, then joins the lease that the running work already holds (reentrancy, if
 * `mayJoin`), or queues the caller in the key's line.
 */
export class Acquirer {
  constructor(
    private readonly context: LockerContext,
    private readonly locker: { readonly isClosed: boolean },
    private readonly lines: LineRegistry,
  ) {}

  /** Neither this method nor its callees are `async`: nearly every lock passes here, and each promise costs time. */
  take(key: string, settings: Settings, mayJoin: boolean): Promise<LiveLease> {
    this.#checkOrder(key, settings);
    return this.enter(key, settings, mayJoin);
  }

  /**
   * Takes several keys. Usually all are free, so they are first requested together without waiting, in one round trip. If one is
   * busy, the others are released and all are taken one by one in byte order, because waiting for them concurrently could deadlock.
   */
  async takeAll(keys: readonly string[], settings: Settings, mayJoin: boolean): Promise<LiveLease[]> {
    // Validates all keys before the first one is acquired.
    for (const key of keys) storeKeyOf(settings.namespace, key);
    this.#checkOrder(keys, settings);
    const { clock } = this.context;
    const deadline = clock.mono() + settings.waitMs;
    const ordered = inLockingOrder(keys);
    let held: Settings['held'] = leasesAround();
    // Among callers that do not wait, only the order guarantees that one of them gets all keys.
    if (ordered.length > 1 && settings.waitMs > 0) {
      const leases = await this.#tryTogether(ordered, { ...settings, held, waitMs: 0, trialUntil: deadline }, mayJoin);
      if (leases) return leases;
    }
    const leases: LiveLease[] = [];
    try {
      for (const key of ordered) {
        const waitMs = settings.waitMs === 0 ? 0 : Math.max(1, deadline - clock.mono());
        const lease = await this.enter(key, { ...settings, waitMs, held }, mayJoin);
        leases.push(lease);
        held = { lease, outer: held };
      }
      // The first lease may have been lost during the wait for the last one.
      for (const lease of leases) lease.assertHeld();
      return leases;
    } catch (error) {
      await returnUnused(leases);
      throw error;
    }
  }

  /** Takes a new exclusive lease, and never joins one. */
  async takeExclusive(key: string, storeKey: string, settings: Settings): Promise<HeldLease> {
    if (findOwnLease(this.locker, storeKey)) throw waitsForItself(this.#where(storeKey));
    this.#checkOrder(key, settings);
    this.assertOpen(storeKey);
    return await this.lines.get(storeKey).enter(key, settings, false);
  }

  /** Like {@link take}, without the lock-order check. */
  enter(key: string, settings: Settings, mayJoin: boolean): Promise<LiveLease> {
    const storeKey = storeKeyOf(settings.namespace, key);
    const held = settings.held ?? leasesAround();
    const own = held && findOwnLease(this.locker, storeKey);
    if (own?.mode === 'shared' && settings.mode === 'exclusive') throw cannotBeAlone(this.#where(storeKey));
    if (own && mayJoin) return join(own, key, settings);
    if (own && settings.waitMs > 0) throw waitsForItself(this.#where(storeKey));
    this.assertOpen(storeKey);
    const line = this.lines.get(storeKey, settings);
    return line.enter(key, held === settings.held ? settings : { ...settings, held }, !mayJoin);
  }

  assertOpen(storeKey: string): void {
    if (this.locker.isClosed) throw new LockShutdownError(this.#where(storeKey));
  }

  /** @returns `undefined` if a key is busy or fails. The ordered attempt that follows reports the reason */
  async #tryTogether(keys: readonly string[], trial: Settings, mayJoin: boolean): Promise<LiveLease[] | undefined> {
    const tries = await Promise.allSettled(keys.map(async (key) => await this.enter(key, trial, mayJoin)));
    const leases = tries.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
    if (leases.length === keys.length && leases.every((lease) => lease.isSafe)) return leases;
    await returnUnused(leases);
    return undefined;
  }

  /** @throws LockUsageError in development, if waiting for these keys could deadlock */
  #checkOrder(keys: string | readonly string[], settings: Settings): void {
    const { order } = this.context;
    // A caller that does not wait cannot deadlock.
    if (!order || settings.waitMs === 0) return;
    const held = leasesAround();
    if (!held && !isList(keys)) return;
    const inOrder = isList(keys) ? inLockingOrder(keys) : [keys];
    const storeKeys = inOrder.map((key) => storeKeyOf(settings.namespace, key));
    order.check(storeKeys, held, settings);
  }

  #where(storeKey: string): { readonly key: string; readonly backend: string } {
    return { key: storeKey, backend: this.context.backend.name };
  }
}

export function isList(keys: string | readonly string[]): keys is readonly string[] {
  return Array.isArray(keys);
}
