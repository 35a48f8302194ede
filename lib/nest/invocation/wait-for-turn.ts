import { LockAbortedError, LockBusyError, LockTimeoutError } from '../../core/contract/errors.js';
import type { Settings } from '../../core/contract/options.js';
import type { LockerContext } from '../../core/lease/context.js';
import type { ClockTimer } from '../../core/time/clock.js';
import { forwardAbort } from '../../core/util/forward-abort.js';
import type { Turn } from '../../fencing/transaction/scope/turns.js';

/** The remaining time does not shrink while the earlier part is itself waiting. */
const MIN_CHECK_MS = 10;

/**
 * Waits for the turn of a joined method. Behind a part with one of its keys, that is a wait for the key. The
 * method's `wait` then limits the time for which such parts run.
 *
 * @throws LockBusyError, LockTimeoutError or LockAbortedError
 */
export function waitForTurn(turn: Turn, settings: Settings, context: LockerContext): Promise<void> {
  const key = turn.findBusyKey();
  return key === undefined ? turn.started : waitForKey(turn, key, settings, context);
}

async function waitForKey(turn: Turn, key: string, settings: Settings, context: LockerContext): Promise<void> {
  const { waitMs, signal, label } = settings;
  const { clock, telemetry } = context;
  const backend = context.backend.name;
  const since = clock.mono();
  let timer: ClockTimer | undefined;
  const checkDeadline = (): void => {
    const [busy, remainingMs] = [{ key: turn.findBusyKey(), backend }, waitMs - turn.getBusyMs()];
    if (busy.key === undefined || remainingMs === Infinity) return;
    if (remainingMs > 0)
      timer = clock.at(clock.mono() + Math.max(remainingMs, MIN_CHECK_MS), checkDeadline, {
        keepAlive: true,
        afterIo: true,
      });
    else turn.cancel(waitMs === 0 ? new LockBusyError(busy) : new LockTimeoutError(clock.mono() - since, busy));
  };
  const abort = new AbortController();
  abort.signal.addEventListener('abort', () =>
    turn.cancel(new LockAbortedError({ key, backend, cause: abort.signal.reason })),
  );
  const stopForwarding = forwardAbort(signal, abort);
  checkDeadline();
  try {
    await turn.started;
  } catch (error) {
    telemetry.refused(label, error, since);
    throw error;
  } finally {
    timer?.cancel();
    stopForwarding();
  }
}
