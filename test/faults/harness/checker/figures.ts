import type { HistoryEvent } from '../history/event.js';
import type { Claim } from './claims.js';

/** What a run came to, beside its violations. */
export interface Figures {
  readonly events: number;
  readonly grants: number;
  /** Grants that went from one process to another through the backend's queue. Only counted in queue runs. */
  readonly handoffs: number;
  /** Bouts of the nemesis. */
  readonly faults: number;
  /** Leases that were lost, and how many of their holders heard of it before the end of the lease. */
  readonly losses: number;
  readonly toldInTime: number;
  /** How often `assertHeld()` was asked, and how often it threw. */
  readonly asserted: number;
  readonly denied: number;
  /** Calls that ended without a grant, by code. */
  readonly refusals: Readonly<Record<string, number>>;
  /** Longest time from the end of the last fault to the next grant, of any key, in ms. */
  readonly backAfterMs: number;
}

/** Counts on the way of a history. */
export class FiguresOf {
  #events = 0;
  #faults = 0;
  readonly #refusals: Record<string, number> = {};
  #lastFaultAt = 0;
  #asserted = 0;
  #denied = 0;

  see(event: HistoryEvent): void {
    this.#events++;
    if (event.op === 'acquire' && event.phase === 'fail') {
      this.#refusals[event.code] = (this.#refusals[event.code] ?? 0) + 1;
    }
    if (event.op === 'assert') {
      this.#asserted++;
      if (!event.held) this.#denied++;
    }
    if (event.op !== 'fault') return;
    if (event.phase === 'begin') this.#faults++;
    else this.#lastFaultAt = event.t;
  }

  of(claims: readonly Claim[], handoffs: number): Figures {
    const losses = claims.flatMap(({ lost }) => lost ?? []);
    return {
      events: this.#events,
      grants: claims.length,
      handoffs,
      faults: this.#faults,
      losses: losses.length,
      toldInTime: losses.filter(({ at, deadline }) => at <= deadline).length,
      asserted: this.#asserted,
      denied: this.#denied,
      refusals: this.#refusals,
      backAfterMs: this.#backAfterMs(claims),
    };
  }

  #backAfterMs(claims: readonly Claim[]): number {
    const first = new Map<string, number>();
    for (const { key, from } of claims) {
      if (!first.has(key)) first.set(key, Infinity);
      if (from > this.#lastFaultAt) first.set(key, Math.min(first.get(key) ?? Infinity, from - this.#lastFaultAt));
    }
    // A key that few ask for may not have been wanted any more. Whether keys are granted again has a rule of its own.
    return Math.max(0, ...[...first.values()].filter(Number.isFinite));
  }
}
