import type { ClockReading } from '../../../core/lease/hold-monitor.js';
import { systemClock } from '../../../core/time/clock.js';
import { SHORT_PAUSE_MS } from './restart-recovery.js';
import type { ServerPeriod } from './server-period.js';

/**
 * Records the latest reply (a grant, a renewal or a restore) that has shown that a server has a lock. `RestorableLock`
 * uses it to decide whether it is too late to write the lock again on a new server that lacks it.
 */
export class LockConfirmation {
  /**
   * @param period identifies the server that has replied. Each replacement of the server starts a new period
   * @param sentAt when the request was sent
   * @param storedAt when a reply first showed that this server has the lock, in monotonic ms
   */
  private constructor(
    readonly period: ServerPeriod,
    readonly sentAt: ClockReading,
    private readonly storedAt: number,
  ) {}

  /** @param sentAt when the granting request was sent, in monotonic ms */
  static fromGrant(period: ServerPeriod, sentAt: number): LockConfirmation {
    const now = systemClock.mono();
    return new LockConfirmation(period, { mono: sentAt, wall: systemClock.wall() - (now - sentAt) }, now);
  }

  /** Returns the confirmation that replaces this one after a renewal or a restore. */
  next(period: ServerPeriod, sentAt: ClockReading): LockConfirmation {
    const storedAt = period === this.period ? this.storedAt : systemClock.mono();
    return new LockConfirmation(period, sentAt, storedAt);
  }

  /** When the server is last known to have been running: at the confirmed request, or at a later ping. */
  get lastContact(): ClockReading {
    const pingedAt = this.period.lastPing?.sentAt;
    return pingedAt && pingedAt.mono > this.sentAt.mono ? pingedAt : this.sentAt;
  }

  /**
   * How old the last contact may be when a restore is answered. The limit is the length of the pause, in which the
   * other processes use no new grant.
   *
   * A replica that lacks the lock may have taken over without this process seeing it. The others then made only the
   * short pause, so that is the limit, unless a ping has found no replica after the lock was stored.
   */
  get restoreWithinMs(): number {
    const { lastPing, restoreWithinMs } = this.period;
    const hadNoReplica = lastPing && lastPing.sentAt.mono > this.storedAt && !lastPing.hasFoundReplicas;
    return hadNoReplica ? restoreWithinMs : Math.min(restoreWithinMs, SHORT_PAUSE_MS);
  }
}
