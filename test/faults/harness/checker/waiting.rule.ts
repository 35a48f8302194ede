import { OPERATION_TIMEOUT_MS } from './operation-timeout.js';
import type { HistoryEvent } from '../history/event.js';
import type { EventLoopDelays } from './event-loop-delays.js';
import type { Violation } from './rule.js';

/** Tolerance for timer delays after the wait timeout. */
const TIMER_TOLERANCE_MS = 100;
/**
 * A call that does not wait can take two backend operations: the release of the previous local holder, and its own
 * attempt.
 */
const TRY_MS = 2 * OPERATION_TIMEOUT_MS;

interface Call {
  readonly call: string;
  readonly process: string;
  readonly from: number;
  readonly waitMs: number;
  until?: number;
}

/** Every acquire call resolves or rejects within its wait timeout. */
export class WaitingRule {
  readonly #calls = new Map<string, Call>();
  /** Processes that closed gracefully. The other processes may have been killed with calls still pending. */
  readonly #closed = new Set<string>();

  observe(event: HistoryEvent): void {
    if (event.op === 'process' && event.phase === 'closed') this.#closed.add(event.process);
    if (event.op !== 'acquire') return;
    const { call, process, t } = event;
    if (event.phase === 'invoke') this.#calls.set(call, { call, process, from: t, waitMs: event.waitMs });
    else Object.assign(this.#calls.get(call) ?? {}, { until: t });
  }

  violations(delays: EventLoopDelays): Violation[] {
    return [...this.#calls.values()].flatMap(({ call, process, from, until, waitMs }): Violation[] => {
      if (until === undefined) {
        return this.#closed.has(process) ? [{ rule: 'waiting', description: `${call} never settled` }] : [];
      }
      const limitMs = waitMs || TRY_MS;
      const lateMs = until - from - limitMs - TIMER_TOLERANCE_MS - delays.delayedMs(process, from, until);
      if (lateMs <= 0) return [];
      return [
        {
          rule: 'waiting',
          description: `${call} exceeded its wait timeout and the tolerance by ${lateMs.toFixed()} ms`,
          ...(waitMs === 0 && { triedMs: limitMs + lateMs }),
        },
      ];
    });
  }
}
