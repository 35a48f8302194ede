import { isOutage, LockBackendError, LockTimeoutError } from '../contract/errors.js';
import type { AdmissionWait } from './admission-wait.js';
import type { LockerContext } from '../lease/context.js';

const unansweredTimeouts = new WeakSet<object>();

/** Whether a call timed out before the backend had replied to it, so that its key may have been free. */
export function isUnansweredTimeout(error: unknown): boolean {
  return error instanceof LockTimeoutError && unansweredTimeouts.has(error);
}

/**
 * Tracks whether the backend answers the requests of one local queue, and reports them to the `OutageDetector`. When a
 * wait runs out, {@link explainExpiry} uses that to tell a busy key from a backend that is down.
 */
export class KeyRequests {
  /** When the oldest request without a reply was sent, on the OutageDetector's clock. `Infinity` if there is none. */
  #unansweredSince = Infinity;
  /** When the backend last replied, or this process last held the key. */
  #lastSeenAt = -Infinity;
  #admissionWait: AdmissionWait | undefined;

  constructor(
    private readonly context: LockerContext,
    private readonly storeKey: string,
  ) {}

  /** Set while admission has delayed the first request, and the backend has not replied to it. */
  get admissionWait(): AdmissionWait | undefined {
    return this.#admissionWait;
  }

  setAdmissionWait(wait: AdmissionWait | undefined): void {
    this.#admissionWait = wait;
  }

  recordRequest(at: number): void {
    this.#unansweredSince = Math.min(this.#unansweredSince, this.context.outages.onRequest(at));
  }

  /** A release also shows that the key was held when it was sent. */
  recordRelease(at: number): void {
    this.#lastSeenAt = at;
    this.recordRequest(at);
  }

  /** Records that the backend has replied or has queued the request. */
  recordReply(at: number): void {
    this.context.outages.onReply(this.storeKey, this.#unansweredSince, at);
    this.#unansweredSince = Infinity;
    this.#lastSeenAt = at;
  }

  /** An error that is no outage, such as a wrong password, counts as a reply. */
  recordFailure(error: unknown): void {
    const { outages, clock } = this.context;
    if (isOutage(error)) outages.onFailure(this.storeKey, error, clock.mono());
    else this.recordReply(clock.mono());
  }

  /**
   * Forgets a request that began at `triedAt`, if its error only says that it never got a connection of this process.
   *
   * @returns whether it did. The request must then be sent again
   */
  forgetIfOnlyQueued(error: unknown, triedAt: number): boolean {
    if (this.#unansweredSince === Infinity) return false;
    const now = this.context.clock.mono();
    if (!this.context.outages.wasOnlyQueued(error, this.#unansweredSince, now - triedAt, now)) return false;
    this.#unansweredSince = Infinity;
    return true;
  }

  /**
   * Returns the error for a wait that began at `since` and has run out: an outage, an overload, or the result of
   * `createTimeout`.
   *
   * @param wasSeenBusy whether the caller knows from an earlier local queue that the key was busy during its wait
   */
  explainExpiry<E extends Error>(
    since: number,
    now: number,
    createTimeout: () => E,
    wasSeenBusy = false,
  ): E | LockBackendError {
    if (this.#admissionWait) return this.#admissionWait.createError();
    if (this.#unansweredSince === Infinity) return createTimeout();
    const { outages, backend } = this.context;
    const wasSeenHeld = this.#lastSeenAt >= since;
    const outage = outages.findOutage(this.storeKey, this.#unansweredSince, wasSeenHeld, now);

    if (outage) {
      const message =
        'The lock backend did not respond before the `wait` timeout. Check that the backend is reachable.';
      return new LockBackendError(message, {
        ...outage,
        key: this.storeKey,
        backend: backend.name,
        outcome: 'unknown',
      });
    }

    const timeout = createTimeout();
    if (!wasSeenHeld && !wasSeenBusy) unansweredTimeouts.add(timeout);
    return timeout;
  }
}
