import type { HistoryEvent } from '../history/event.js';
import type { EventLoopDelays } from './event-loop-delays.js';
import type { Violation } from './rule.js';

/** The time that may pass between the backend's reply and the start of the work without a recorded pause. */
const DISPATCH_MS = 25;

interface Start {
  readonly call: string;
  readonly process: string;
  readonly repliedAt: number;
  readonly at: number;
  readonly remainingMs: number;
  readonly leaseMs: number;
}

/**
 * After a grant from the backend, work starts with at least half of the lease remaining. Later turns of the same hold
 * are local handovers, and are not checked.
 *
 * A process can be paused after the library has checked the deadline, so a pause between the backend's last reply and
 * the start of the work is not counted. Nothing excuses a reply that arrived with less than half of the lease.
 */
export class HalfLeaseRule {
  /** Holds whose work has not started yet, by owner. */
  readonly #granted = new Map<string, { repliedAt: number; readonly leaseMs: number }>();
  readonly #starts: Start[] = [];

  observe(event: HistoryEvent): void {
    if (event.op === 'backend' && event.phase === 'ok') {
      const { owner, request, leaseMs, t } = event;
      const grant = this.#granted.get(owner);
      if (request === 'grant' && leaseMs !== undefined) this.#granted.set(owner, { repliedAt: t, leaseMs });
      else if (request === 'renew' && grant) grant.repliedAt = t;
    } else if (event.op === 'acquire' && event.phase === 'ok' && event.owner !== undefined) {
      const { owner, call, process, deadline, t } = event;
      const grant = this.#granted.get(owner);
      this.#granted.delete(owner);
      if (grant) this.#starts.push({ ...grant, call, process, at: t, remainingMs: deadline - t });
    }
  }

  violations(delays: EventLoopDelays): Violation[] {
    return this.#starts.flatMap(({ call, process, repliedAt, at, remainingMs, leaseMs }): Violation[] => {
      if (remainingMs >= leaseMs / 2) return [];
      const pausedMs = Math.min(at - repliedAt, DISPATCH_MS + delays.delayedMs(process, repliedAt, at));
      if (remainingMs + pausedMs >= leaseMs / 2) return [];
      const description = `${call} started with ${remainingMs.toFixed()} ms of a ${leaseMs.toFixed()} ms lease`;
      return [{ rule: 'half-lease', description }];
    });
  }
}
