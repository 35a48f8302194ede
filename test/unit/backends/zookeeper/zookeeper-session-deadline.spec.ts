import { SessionDeadline } from '../../../../lib/backends/zookeeper/session/session-deadline.js';
import { createSeededRandom } from '../../../support/random.js';

const SESSION_MS = 10_000;

/**
 * Models a ZooKeeper leader, which expires a session after SESSION_MS without activity. A follower reports activity
 * every `everyMs` (twice per server tick).
 */
class Leader {
  readonly #touches: number[] = [];
  #expiry: number;
  #nextReportAt: number;

  constructor(
    openedAt: number,
    private readonly everyMs: number,
    phase: number,
  ) {
    this.#expiry = openedAt + SESSION_MS;
    this.#nextReportAt = openedAt + phase;
  }

  /** Records that the follower received a request from the client. */
  touch(at: number): void {
    this.#reportUntil(at);
    this.#touches.push(at);
  }

  /** The time at which the leader expires the session if the follower is partitioned from it at `now`. */
  expiry(now: number): number {
    this.#reportUntil(now);
    return this.#expiry;
  }

  #reportUntil(now: number): void {
    for (; this.#nextReportAt <= now; this.#nextReportAt += this.everyMs) {
      if (this.#touches.splice(0).length > 0) this.#expiry = this.#nextReportAt + SESSION_MS;
    }
  }
}

describe('SessionDeadline', () => {
  const deadlineAfter = (...writeTimes: number[]): number => {
    const session = new SessionDeadline(SESSION_MS);
    session.recordHandshake(0, SESSION_MS);
    for (const at of writeTimes) session.recordWrite(at);
    return session.deadline;
  };
  const heartbeatsUntil = (until: number): number[] => Array.from({ length: until / 1_250 }, (_, i) => (i + 1) * 1_250);

  it('is two thirds of the session timeout after a handshake, or after the last of regular heartbeats', () => {
    expect(deadlineAfter()).toBeCloseTo(6_666.7, 0);
    expect(deadlineAfter(...heartbeatsUntil(20_000))).toBeCloseTo(26_666.7, 0);
  });

  it('is limited, after a gap in the heartbeats, by the last write that was certainly reported to the leader', () => {
    const steady = heartbeatsUntil(5_000);
    // Only a write that is at least a quarter of the timeout older than a confirmed write counts as reported.
    expect(deadlineAfter(...steady, 11_000)).toBeCloseTo(5_000 + (SESSION_MS * 11) / 12, 0);
    expect(deadlineAfter(...steady, 11_000, 11_100, 11_200)).toBeCloseTo(5_000 + (SESSION_MS * 11) / 12, 0);
    expect(deadlineAfter(...steady, 11_000, 13_500)).toBeCloseTo(13_500 + (SESSION_MS * 2) / 3, 0);
  });

  it('is not shortened by the reply to an older write', () => {
    const session = new SessionDeadline(SESSION_MS);
    session.recordHandshake(0, SESSION_MS);
    session.recordWrite(4_000);
    const { deadline } = session;
    session.recordWrite(3_000);
    expect(session.deadline).toBe(deadline);
  });

  it('applies a shorter negotiated timeout immediately, and a longer one from the next write', () => {
    const session = new SessionDeadline(SESSION_MS);
    session.recordHandshake(0, SESSION_MS);
    session.recordHandshake(1_000, 3_000);
    expect(session.deadline).toBe(3_000);
    session.recordHandshake(1_100, 30_000);
    expect(session.deadline).toBe(3_000);
    session.recordWrite(1_200);
    expect(session.deadline).toBe(21_200);
  });

  it("always precedes the leader's expiry, for random write times and any moment of partition", () => {
    const random = createSeededRandom(7);
    let minMarginMs = Infinity;
    for (let run = 0; run < 2_000; run++) {
      const everyMs = (SESSION_MS / 4) * (0.1 + 0.9 * random());
      const leader = new Leader(0, everyMs, everyMs * random());
      const session = new SessionDeadline(SESSION_MS);
      session.recordHandshake(0, SESSION_MS);
      for (let now = 0; ;) {
        now += random() < 0.7 ? 1_250 : random() * 9_000 * random();
        if (now >= session.deadline) break;
        leader.touch(now);
        session.recordWrite(now);
        const marginMs = leader.expiry(now) - session.deadline;
        minMarginMs = Math.min(minMarginMs, marginMs);
        if (now > 200_000) break;
      }
    }
    expect(minMarginMs).toBeGreaterThan(0);
    // The deadline must not be needlessly conservative either.
    expect(minMarginMs).toBeLessThan(SESSION_MS / 4);
  });
});
