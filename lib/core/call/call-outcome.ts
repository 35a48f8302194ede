/* The last steps of a locked call (see `call-runner.ts`): its fallback after a refusal, its release, and its errors. */

import { isOutage, LockBusyError, LockLostError, LockTimeoutError } from '../contract/errors.js';
import type { InternalLease } from '../lease/internal-lease.js';
import type { Settings } from '../contract/options.js';

/** Returns the value of `onBusy` or `onUnavailable`, whichever applies to the error of an acquisition. */
export function getFallback(error: unknown, settings: Settings): 'throw' | 'skip' | ((error: never) => unknown) {
  if (error instanceof LockBusyError || error instanceof LockTimeoutError) return settings.onBusy;
  return (isOutage(error) ? settings.onUnavailable : undefined) ?? 'throw';
}

/** Applies {@link getFallback} to the error of an acquisition. */
export async function handleRefusal(error: unknown, settings: Settings): Promise<unknown> {
  const fallback = getFallback(error, settings);
  if (fallback === 'throw') throw error;
  return fallback === 'skip' ? undefined : await fallback(error as never);
}

/**
 * Releases the leases concurrently after the callback has finished, starting with the last one acquired.
 *
 * @returns a lease that was lost before its release, if any
 */
export function releaseAll(leases: readonly InternalLease[], settings: Settings): Promise<InternalLease | undefined> {
  const [first] = leases;
  if (first && leases.length === 1) return releaseOne(first, settings);
  const releases = leases.toReversed().map((lease) => releaseOne(lease, settings));
  return Promise.all(releases).then((results) => {
    const lost = results.filter((lease) => lease !== undefined);
    // Prefer a lease with a known reason, which gives a more useful error.
    return lost.find(({ lostReason }) => lostReason !== undefined) ?? lost[0];
  });
}

/**
 * Releases one lease. A failed release does not fail the call, because the callback ran under a valid lease. The
 * failure is published as a background error, and the release is retried in the background.
 *
 * @returns the lease, if it was lost before its release
 */
function releaseOne(lease: InternalLease, { awaitRelease }: Settings): Promise<InternalLease | undefined> {
  // If reentrant calls are still running, the key is released after the last of them. The caller does not wait for
  // that.
  const { hasReentrantCalls } = lease;
  const releasing = lease.releaseFromOutside();
  // A lease that is still live after this call is being verified with the backend, and may turn out to be lost.
  const isAwaited = !hasReentrantCalls && (awaitRelease || lease.isLive);
  const outcome = releasing.then(
    ({ released }) => {
      if (released) return undefined;
      if (isAwaited) return lease;
      if (lease.lostReason === undefined) lease.reportError(createLateLossError(lease));
      return undefined;
    },
    (error: unknown) => {
      lease.reportError(error);
      return undefined;
    },
  );
  if (isAwaited) return outcome;
  const getLeaseIfLost = (): InternalLease | undefined => lease.detectLoss() && lease;
  return lease.verify()?.then(getLeaseIfLost) ?? Promise.resolve(getLeaseIfLost());
}

/** Creates the error for a callback that completed, but whose lease was lost while it ran. */
export function createLostError(
  { storeKey: key, backend, lostReason, signal }: InternalLease,
  result: unknown,
): LockLostError {
  const { cause } = Object(signal.reason) as { readonly cause?: unknown };
  return new LockLostError(lostReason ?? 'taken', { key, backend, cause, completed: true, result });
}

/**
 * Returns the error for a transaction that `error` rolls back. A nested call may have reported that it completed, which
 * the rollback makes untrue.
 */
export function toRolledBackError(error: unknown): unknown {
  if (!(error instanceof LockLostError) || !error.completed) return error;
  return new LockLostError(error.reason, { key: error.key, backend: error.backend, cause: error });
}

/** Creates the background error for a loss that is discovered after the caller has received its result. */
function createLateLossError({ storeKey: key, backend }: InternalLease): LockLostError {
  return new LockLostError('taken', { key, backend, completed: true });
}
