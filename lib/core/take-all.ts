import type { Clock } from './util/clock.js';
import { inLockingOrder } from './contract/key.js';
import type { LiveLease } from './lease/live-lease.js';
import type { Settings } from './contract/options.js';

/**
 * Takes several keys, in the order of their bytes. Usually all are free, so they are first asked for together, without waiting:
 * one round trip instead of one per key. If one is taken, the others go back, because who waits for several keys at once can
 * wait for ever for somebody who takes them in order.
 */
export async function takeAll(
  keys: readonly string[],
  settings: Settings,
  clock: Pick<Clock, 'mono'>,
  takeOne: (key: string, settings: Settings) => Promise<LiveLease>,
): Promise<LiveLease[]> {
  const deadline = clock.mono() + settings.waitMs;
  const ordered = inLockingOrder(keys);
  // Of several callers who do not wait, only the order makes sure that one gets all keys.
  if (ordered.length > 1 && settings.waitMs > 0) {
    const leases = await tryTogether(ordered, { ...settings, waitMs: 0, trialUntil: deadline }, takeOne);
    if (leases) return leases;
  }
  const leases: LiveLease[] = [];
  let { held } = settings;
  try {
    for (const key of ordered) {
      const waitMs = settings.waitMs === 0 ? 0 : Math.max(1, deadline - clock.mono());
      const lease = await takeOne(key, { ...settings, waitMs, held });
      leases.push(lease);
      held = { lease, outer: held };
    }
    // The first may have been lost while the last was being waited for.
    for (const lease of leases) lease.assertHeld();
    return leases;
  } catch (error) {
    await returnUnused(leases);
    throw error;
  }
}

/** @returns nothing where one failed, or is taken: whoever asks for them in order hears why */
async function tryTogether(
  keys: readonly string[],
  trial: Settings,
  takeOne: (key: string, settings: Settings) => Promise<LiveLease>,
): Promise<LiveLease[] | undefined> {
  const tries = await Promise.allSettled(keys.map(async (key) => await takeOne(key, trial)));
  const leases = tries.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  if (leases.length === keys.length && leases.every((lease) => lease.findLoss() === undefined)) return leases;
  await returnUnused(leases);
  return undefined;
}

export async function returnUnused(leases: readonly LiveLease[]): Promise<void> {
  await Promise.all(leases.toReversed().map((lease) => lease.returnUnused()));
}
