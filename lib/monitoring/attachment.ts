import { getProbe } from '../core/locker-probe.js';
import type { LockerObserver } from '../core/diagnostics/observed-call.js';
import type { Locker } from '../core/locker.js';

/** An integration that is attached to one or more Lockers. */
export interface LockInstrumentation {
  /** Detaches the integration. This also happens automatically when all its Lockers have closed. */
  close(): void;
}

/**
 * Returns the Lockers as a list without duplicates.
 *
 * @throws LockOptionsError if a value is not a Locker
 */
export function toLockerList(lockers: Locker | readonly Locker[]): Locker[] {
  const list = [...new Set([lockers].flat())];
  // `getProbe()` throws for anything but a Locker.
  for (const locker of list) getProbe(locker);
  return list;
}

/** Reports the Lockers to `observer`. Calls `onDetach` once, after `close()` or when all of them have closed. */
export function attach(
  lockers: readonly Locker[],
  observer: Omit<LockerObserver, 'onClose'>,
  onDetach: () => void,
): LockInstrumentation {
  const removers = new Map<Locker, () => void>();

  const detach = (locker: Locker): void => {
    removers.get(locker)?.();
    if (removers.delete(locker) && removers.size === 0) onDetach();
  };

  for (const locker of lockers) {
    if (locker.isClosed) continue;

    const remove = getProbe(locker).context.telemetry.addObserver({
      onCall: (source, settings) => observer.onCall(source, settings),
      onRunEnded: (source, outcome) => observer.onRunEnded?.(source, outcome),
      onClose: () => detach(locker),
    });
    removers.set(locker, remove);
  }

  if (removers.size === 0) onDetach();
  return {
    close() {
      for (const locker of lockers) detach(locker);
    },
  };
}
