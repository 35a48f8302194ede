import { setTimeout as sleep } from 'node:timers/promises';
import type { Locker } from '../../core/locker.js';
import { isSameGrant } from '../../core/operations/holder-id.js';
import type { HolderInfo, LockInspection } from '../../core/operations/lock-info.js';
import { CliError } from '../errors.js';
import { EXIT } from '../exit-codes.js';
import { findBackendGap } from '../lock-results.js';
import { describeGap } from '../output/lock-views.js';

const POLL_INTERVAL_MS = 200;

/**
 * Waits until a revoked grant no longer blocks its key. The key itself may never be seen free, because a waiter takes
 * it immediately. This function only reads: acquiring the key would delay those waiters.
 *
 * @returns the state of the key afterwards, or `undefined` after the timeout
 * @throws CliError if the backend was failing at the timeout
 */
export async function waitUntilEnded(
  locker: Locker,
  key: string,
  holder: HolderInfo,
  timeoutMs: number,
): Promise<LockInspection | undefined> {
  const deadline = performance.now() + timeoutMs;

  for (;;) {
    const lock = await locker.inspect(key);
    const gap = findBackendGap(lock.gaps);
    // The grant may have ended between `inspect()` and the read in `isBlocking()`, so `lock` could still include it.
    if (!gap && !(await isBlocking(locker, lock, holder))) return await locker.inspect(key);

    if (performance.now() >= deadline) {
      if (!gap) return undefined;
      throw new CliError(`It is unknown whether the grant has ended. ${describeGap(gap)}`, EXIT.unavailable);
    }

    await sleep(POLL_INTERVAL_MS);
  }
}

async function isBlocking(locker: Locker, lock: LockInspection, { id, mode, token }: HolderInfo): Promise<boolean> {
  if (lock.holders.some((holder) => isSameGrant(holder.id, id))) return true;
  if (lock.unknownHolders === 0 || mode === 'shared') return false;
  // The heartbeat can drop the grant before the backend does. A new holder has a larger token.
  const holds = (await locker.backend.inspect?.(lock.key)) ?? [];
  return holds.some((hold) => hold.token !== undefined && hold.token <= BigInt(token));
}
