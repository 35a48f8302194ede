import { systemClock } from '../../../core/time/clock.js';
import type { ClockReading } from '../../../core/lease/hold-monitor.js';

export interface Ping {
  readonly sentAt: ClockReading;
  readonly hasFoundReplicas: boolean;
}

/**
 * The time between two replacements (restarts or failovers) of a master, as this process has seen it. A held lock
 * remembers the period in which it was last confirmed. An ended period links to the next one, so that a restore can
 * take every replacement since then into account.
 */
export class ServerPeriod {
  /** The last ping that the servers of this period have answered. */
  lastPing: Ping | undefined;
  #end: { readonly next: ServerPeriod; readonly restoreWithinMs: number; readonly grantingSince: number } | undefined;

  /**
   * How old the last contact may be if a lock of this period is to be restored: the shortest pause that any later
   * replacement has caused.
   */
  get restoreWithinMs(): number {
    return this.#end ? Math.min(this.#end.restoreWithinMs, this.#end.next.restoreWithinMs) : Infinity;
  }

  /** The earliest monotonic time at which the server of a later period may have granted a lock. */
  get successorsGrantSince(): number {
    return this.#end ? Math.min(this.#end.grantingSince, this.#end.next.successorsGrantSince) : Infinity;
  }

  /**
   * @param restoreWithinMs the length of the pause for the new server
   * @param grantingSince the earliest monotonic time at which the new server may have granted a lock
   * @returns the next period
   */
  end(restoreWithinMs: number, grantingSince: number): ServerPeriod {
    this.#end = { next: new ServerPeriod(), restoreWithinMs, grantingSince };
    return this.#end.next;
  }
}

export function readClocks(): ClockReading {
  return { mono: systemClock.mono(), wall: systemClock.wall() };
}

/** Also reads the wall clock, because the monotonic clock can stop while the machine sleeps. */
export function getAgeMs({ mono, wall }: ClockReading): number {
  return Math.max(systemClock.mono() - mono, systemClock.wall() - wall);
}
