/*
 * The "parts" of a transaction, such as its joined methods, run one at a time (see `parts.ts`). So a method that joins
 * a transaction first waits for its turn.
 *
 * If no earlier part has one of its keys, it waits without a limit. Otherwise it is in effect waiting for a lock, so its
 * `wait` and its signal apply. Only the time for which earlier parts run on such a key counts towards `wait`.
 */

import { LockAbortedError, LockBusyError, LockTimeoutError } from '../../core/contract/errors.js';
import type { Settings } from '../../core/contract/options.js';
import type { LockerContext } from '../../core/lease/context.js';
import type { ClockTimer } from '../../core/time/clock.js';
import { forwardAbort } from '../../core/util/forward-abort.js';

/** The remaining time does not shrink while the earlier part is itself waiting, so checks need a minimum interval. */
const MIN_CHECK_MS = 10;

/** A method's place among the parts of a transaction. */
interface WaitingTurn {
  /** Resolves when the method may start, and rejects after {@link cancel}. */
  readonly started: Promise<void>;
  /** Returns one of the method's keys that an earlier part has too. */
  findBusyKey(): string | undefined;
  /** Returns for how long earlier parts have run on one of those keys during the wait. */
  getBusyMs(): number;
  /** Has no effect once the method may start. */
  cancel(error: unknown): void;
}

type WaitSettings = Pick<Settings, 'waitMs' | 'signal' | 'label'>;
type WaitContext = Pick<LockerContext, 'clock' | 'telemetry' | 'backend'>;

/** @throws LockBusyError, LockTimeoutError or LockAbortedError */
export function waitForTurn(turn: WaitingTurn, settings: WaitSettings, context: WaitContext): Promise<void> {
  const busyKey = turn.findBusyKey();
  if (busyKey === undefined) return turn.started;
  return new KeyWait(turn, settings, context).wait(busyKey);
}

/** The wait behind an earlier part with the same key. A timeout or an abort ends it by cancelling the turn. */
class KeyWait {
  readonly #backend: string;
  readonly #startedAt: number;
  #timer: ClockTimer | undefined;

  constructor(
    private readonly turn: WaitingTurn,
    private readonly settings: WaitSettings,
    private readonly context: WaitContext,
  ) {
    this.#backend = context.backend.name;
    this.#startedAt = context.clock.mono();
  }

  async wait(key: string): Promise<void> {
    const stopWatchingSignal = this.#cancelOnAbort(key);
    this.#checkDeadline();

    try {
      await this.turn.started;
    } catch (error) {
      this.context.telemetry.refused(this.settings.label, error, this.#startedAt);
      throw error;
    } finally {
      this.#timer?.cancel();
      stopWatchingSignal();
    }
  }

  /** Returns a function that stops watching the signal. */
  #cancelOnAbort(key: string): () => void {
    const abort = new AbortController();
    abort.signal.addEventListener('abort', () =>
      this.turn.cancel(new LockAbortedError({ key, backend: this.#backend, cause: abort.signal.reason })),
    );
    return forwardAbort(this.settings.signal, abort);
  }

  /** Cancels the turn if `wait` is used up, or else checks again when it can be at the earliest. */
  #checkDeadline(): void {
    const busyKey = this.turn.findBusyKey();
    const remainingMs = this.settings.waitMs - this.turn.getBusyMs();
    const hasDeadline = busyKey !== undefined && remainingMs !== Infinity;
    if (!hasDeadline) return;
    if (remainingMs > 0) this.#scheduleCheck(Math.max(remainingMs, MIN_CHECK_MS));
    else this.turn.cancel(this.#createRefusal(busyKey));
  }

  #scheduleCheck(delayMs: number): void {
    const { clock } = this.context;
    this.#timer = clock.at(clock.mono() + delayMs, () => this.#checkDeadline(), { keepAlive: true, afterIo: true });
  }

  #createRefusal(key: string): LockBusyError | LockTimeoutError {
    const details = { key, backend: this.#backend };
    if (this.settings.waitMs === 0) return new LockBusyError(details);
    return new LockTimeoutError(this.context.clock.mono() - this.#startedAt, details);
  }
}
