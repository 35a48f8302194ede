import { LockBusyError, LockLostError, LockTimeoutError } from './contract/errors.js';
import type { InternalLease } from './lease/internal-lease.js';
import type { Settings } from './contract/options.js';

/** What the caller gets when the key stayed taken; every other error is thrown on. */
export async function handleBusy(error: unknown, { onBusy }: Settings): Promise<unknown> {
  const taken = error instanceof LockBusyError || error instanceof LockTimeoutError;
  if (!taken || onBusy === 'throw') throw error;
  return onBusy === 'skip' ? undefined : await onBusy(error);
}

/**
 * Ends the leases together, the last one first.
 *
 * @returns a lease that had been lost, if any
 */
export function releaseAll(leases: readonly InternalLease[], settings: Settings): Promise<InternalLease | undefined> {
  const [only] = leases;
  if (only && leases.length === 1) return end(only, settings);
  const ends = leases.toReversed().map((lease) => end(lease, settings));
  return Promise.all(ends).then((all) => {
    const lost = all.filter((lease) => lease !== undefined);
    // One that knows why says more.
    return lost.find(({ lostReason }) => lostReason !== undefined) ?? lost[0];
  });
}

/**
 * A release that fails is no reason to fail work that was done while the lease held: it is reported, and repeated in the background.
 *
 * @returns the lease if it had been lost
 */
function end(lease: InternalLease, { awaitRelease }: Settings): Promise<InternalLease | undefined> {
  // Work that joined it goes on: the key goes back with the last of them, and the caller need not wait for that.
  const { hasReentrantCalls: isShared } = lease;
  const releasing = lease.release();
  // A lease that is still live after the call is being verified, and may turn out to be lost.
  const isAwaited = !isShared && (awaitRelease || lease.isLive);
  const ended = releasing.then(
    ({ released }) => {
      if (released) return undefined;
      if (isAwaited) return lease;
      if (lease.lostReason === undefined) lease.reportError(takenFrom(lease));
      return undefined;
    },
    (error: unknown) => {
      lease.reportError(error);
      return undefined;
    },
  );
  if (isAwaited) return ended;
  const loss = (): InternalLease | undefined => lease.detectLoss() && lease;
  return lease.verify()?.then(loss) ?? Promise.resolve(loss());
}

/** For who did the work, and had lost a lease meanwhile. */
export function createLostError(
  { storeKey: key, backend, lostReason, signal }: InternalLease,
  result: unknown,
): LockLostError {
  const { cause } = Object(signal.reason) as { readonly cause?: unknown };
  return new LockLostError(lostReason ?? 'taken', { key, backend, cause, completed: true, result });
}

/** This was found out when the caller had its result already. */
function takenFrom({ storeKey: key, backend }: InternalLease): LockLostError {
  return new LockLostError('taken', { key, backend, completed: true });
}
