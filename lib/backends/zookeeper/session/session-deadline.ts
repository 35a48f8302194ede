// All four constants are fractions of the session timeout.

/** How long the session is trusted after a confirmed write was sent. */
const VALID_AFTER_WRITE = 2 / 3;
/** How long the session is trusted after the latest request that is known to have been reported to the leader. */
const VALID_AFTER_REPORT = 11 / 12;
/** The longest time that a follower takes to report a session's activity to the leader. */
const MAX_REPORT_DELAY = 1 / 4;
/** The minimum distance between recorded send times, which keeps the list short under load. */
const MIN_SAMPLE_GAP = 1 / 32;

/**
 * Computes the time until which a session can be trusted not to have expired.
 *
 * The leader expires sessions. It processes every write, but a write through a follower does not by itself extend the
 * session. The session is extended when the follower reports its activity in reply to a ping from the leader. The
 * leader pings twice per server tick, and a session timeout is at least two ticks. A confirmed write therefore proves
 * that every request sent at least a quarter of the timeout earlier has been reported. (See Leader.lead, LearnerHandler
 * and SessionTrackerImpl in ZooKeeper 3.8.)
 *
 * After a time without writes, the first write is therefore trusted for less time, because the leader may not yet know
 * that the session is active again.
 */
export class SessionDeadline {
  /** In monotonic ms. */
  deadline = Infinity;
  /** The send time of the latest request that is known to have been reported to the leader. */
  #lastReported = -Infinity;
  /** The send times of later writes, oldest first. */
  readonly #unreported: number[] = [];

  /** @param sessionMs the requested session timeout, which applies until a server negotiates one */
  constructor(public sessionMs: number) {}

  /** Records a completed handshake and the negotiated timeout. A handshake always reaches the leader. */
  recordHandshake(sentAt: number, sessionMs: number): void {
    this.sessionMs = sessionMs;
    this.#lastReported = sentAt;
    this.#unreported.length = 0;
    // A different server may have negotiated a shorter timeout.
    this.deadline = Math.min(this.deadline, sentAt + VALID_AFTER_WRITE * sessionMs);
  }

  /** Records a write that the leader has confirmed. `sentAt` is in monotonic ms. */
  recordWrite(sentAt: number): void {
    const last = this.#unreported.at(-1) ?? this.#lastReported;
    if (sentAt - last >= MIN_SAMPLE_GAP * this.sessionMs) this.#unreported.push(sentAt);

    while ((this.#unreported[0] ?? Infinity) <= sentAt - MAX_REPORT_DELAY * this.sessionMs) {
      this.#lastReported = this.#unreported.shift() as number;
    }

    const deadline = Math.min(
      sentAt + VALID_AFTER_WRITE * this.sessionMs,
      this.#lastReported + VALID_AFTER_REPORT * this.sessionMs,
    );
    this.deadline = Math.max(this.deadline, deadline);
  }

  /** How long the session is trusted after a confirmed write, at most, in ms. */
  get validityMs(): number {
    return VALID_AFTER_WRITE * this.sessionMs;
  }
}
