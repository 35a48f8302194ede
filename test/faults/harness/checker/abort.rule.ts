import type { HistoryEvent } from '../history/event.js';
import type { EventLoopDelays } from './event-loop-delays.js';
import type { Violation } from './rule.js';

/** An aborted call must settle within this time, whatever the state of the backend. */
const SETTLE_MS = 20;
/** Tolerance for timer delays that are too short to be recorded. */
const TIMER_TOLERANCE_MS = 25;

/**
 * A call that is aborted while it waits settles immediately: it rejects, or resolves with a grant that was in flight.
 */
export class AbortRule {
  readonly #aborts = new Map<string, { readonly process: string; readonly at: number; settledAt?: number }>();

  observe(event: HistoryEvent): void {
    if (event.op === 'abort') this.#aborts.set(event.call, { process: event.process, at: event.t });
    if (event.op !== 'acquire' || event.phase === 'invoke') return;
    const abort = this.#aborts.get(event.call);
    if (abort) abort.settledAt ??= event.t;
  }

  /** Skips calls that never settle, which `WaitingRule` reports. */
  violations(delays: EventLoopDelays): Violation[] {
    return [...this.#aborts].flatMap(([call, { process, at, settledAt }]): Violation[] => {
      if (settledAt === undefined) return [];
      const lateMs = settledAt - at - SETTLE_MS - TIMER_TOLERANCE_MS - delays.delayedMs(process, at, settledAt);
      if (lateMs <= 0) return [];
      return [{ rule: 'waiting', description: `${call} settled ${lateMs.toFixed()} ms too late after its abort` }];
    });
  }
}
