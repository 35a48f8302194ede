import type { HistoryEvent } from '../history/event.js';
import type { EventLoopDelays } from './event-loop-delays.js';
import type { Violation } from './rule.js';

/**
 * CPU work may block an event loop for longer than `MAX_BUSY_MS` only `MAX_OUTLIERS` times per run, and never for
 * longer than `MAX_OUTLIER_MS`. Outliers are allowed because time that a host steals from a virtual machine can be
 * counted as CPU work.
 */
const MAX_BUSY_MS = 50;
const MAX_OUTLIER_MS = 150;
const MAX_OUTLIERS = 4;
/**
 * The longest block without CPU work. On a busy machine, a process can wait this long for V8's helper threads or a
 * disk.
 */
const MAX_IDLE_MS = 1_000;
/** An idle block only counts if the process waited for a CPU for less than this fraction of the idle time. */
const MAX_QUEUED_RATIO = 0.1;

/** After startup, no worker blocks its event loop, either with CPU work or with a synchronous wait. */
export class BlockingRule {
  readonly #startedAt = new Map<string, number>();
  readonly #late: (HistoryEvent & { readonly op: 'late' })[] = [];

  observe(event: HistoryEvent): void {
    if (event.op === 'process' && event.phase === 'started') this.#startedAt.set(event.process, event.t);
    if (event.op === 'late' && event.t - event.ms >= (this.#startedAt.get(event.process) ?? Infinity)) {
      this.#late.push(event);
    }
  }

  violations(delays: EventLoopDelays): Violation[] {
    let outliers = 0;
    return this.#late.flatMap(({ process, t, ms, ranMs = 0, queuedMs = ms }): Violation[] => {
      const unavailableMs = delays.cpuUnavailableMs(t - ms, t);
      const busyMs = ranMs - unavailableMs;
      const idleMs = ms - ranMs - queuedMs - unavailableMs;
      const isBusy = busyMs > MAX_BUSY_MS && (++outliers > MAX_OUTLIERS || busyMs > MAX_OUTLIER_MS);
      const isIdle = idleMs > MAX_IDLE_MS && queuedMs < MAX_QUEUED_RATIO * idleMs;
      return [
        ...(isBusy ? [`${process} blocked its event loop with ${busyMs.toFixed()} ms of CPU work`] : []),
        ...(isIdle ? [`${process} blocked its event loop for ${idleMs.toFixed()} ms without using the CPU`] : []),
      ].map((description) => ({ rule: 'blocking', description }));
    });
  }
}
