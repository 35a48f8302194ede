import { systemClock } from '../../../core/time/clock.js';

/** A connection that was unused for longer than this may have been dropped without notice. */
const IDLE_MS = 5_000;
/** A statement without a reply for longer than this may be on a dropped connection. */
const OVERDUE_MS = 1_000;

/**
 * Decides which connections of a pool can still be trusted. A NAT gateway or a firewall can drop connections without
 * telling either side. It usually drops all of them, so a retry on the next pooled connection would fail too.
 *
 * - When a statement loses its connection or is overdue, every connection that has had no reply since that statement
 *   was sent is suspect. The pool replaces a suspect connection instead of using it.
 * - An idle connection must answer a ping within half of the timeout. The other half is left for the retry. The
 *   statement itself keeps its whole timeout, because it may only be slow, and the server would still apply it.
 */
export class ConnectionMonitor {
  readonly #lastReplyAt = new WeakMap<object, number>();
  /** The time at which each busy connection sent its statement. */
  readonly #sentAt = new Map<object, number>();
  /** The time at which the latest statement that lost its connection was sent. */
  #failedSentAt = -Infinity;

  readonly pingTimeoutMs: number;

  /** @param timeoutMs the driver's timeout for a statement */
  constructor(readonly timeoutMs: number) {
    this.pingTimeoutMs = Math.round(timeoutMs / 2);
  }

  /** A new connection is never suspect. */
  isSuspect(connection: object): boolean {
    const lastReplyAt = this.#lastReplyAt.get(connection) ?? Infinity;
    if (lastReplyAt <= this.#failedSentAt) return true;
    const overdueBefore = systemClock.mono() - OVERDUE_MS;
    for (const sentAt of this.#sentAt.values()) if (lastReplyAt <= sentAt && sentAt < overdueBefore) return true;
    return false;
  }

  /** A new connection needs no ping. */
  needsPing(connection: object): boolean {
    return systemClock.mono() - (this.#lastReplyAt.get(connection) ?? Infinity) > IDLE_MS;
  }

  /** Records that a statement or a ping is being sent, and returns the current time. */
  recordSend(connection: object): number {
    const sentAt = systemClock.mono();
    this.#sentAt.set(connection, sentAt);
    return sentAt;
  }

  /** Records that the server has replied, even if the reply was an error. */
  recordReply(connection: object): void {
    this.#sentAt.delete(connection);
    this.#lastReplyAt.set(connection, systemClock.mono());
  }

  /** Records that a statement has timed out or lost its connection. */
  recordFailure(connection: object): void {
    this.#failedSentAt = Math.max(this.#failedSentAt, this.#sentAt.get(connection) ?? -Infinity);
    this.#sentAt.delete(connection);
  }
}
