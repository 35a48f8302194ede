import type { HistoryEvent } from '../history/event.js';
import type { Claim } from './claims.js';

/** The statistics of a run. The field names match those stored in docs/reference/faults.json. */
export interface Stats {
  readonly events: number;
  readonly grants: number;
  /** Grants that went from one process to another through the backend's queue. Only counted in queue runs. */
  readonly handoffs: number;
  /** The number of injections. */
  readonly faults: number;
  /** The number of lost leases, and how many of them were reported to the holder before the deadline. */
  readonly losses: number;
  readonly toldInTime: number;
  /** How often `assertHeld()` was called, and how often it threw. */
  readonly asserted: number;
  readonly denied: number;
  /** The number of calls that ended without a grant, by error code. */
  readonly rejections: Readonly<Record<string, number>>;
  /** The recovery time: from the end of the last injection to the next grant, for the slowest key. */
  readonly backAfterMs: number;
}

/** Computes the statistics while the checker reads a history. */
export class StatsCollector {
  #events = 0;
  #faults = 0;
  readonly #refusals: Record<string, number> = {};
  #lastFaultAt = 0;
  #asserted = 0;
  #denied = 0;

  observe(event: HistoryEvent): void {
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

  summarise(claims: readonly Claim[], handoffs: number): Stats {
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
      rejections: this.#refusals,
      backAfterMs: this.#recoveryMs(claims),
    };
  }

  #recoveryMs(claims: readonly Claim[]): number {
    const first = new Map<string, number>();
    for (const { key, from } of claims) {
      if (!first.has(key)) first.set(key, Infinity);
      if (from > this.#lastFaultAt) first.set(key, Math.min(first.get(key) ?? Infinity, from - this.#lastFaultAt));
    }
    // A rarely used key may not have been requested again. The recovery rule checks that keys can be granted again.
    return Math.max(0, ...[...first.values()].filter(Number.isFinite));
  }
}
