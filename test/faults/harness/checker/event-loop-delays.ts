import { type HistoryEvent, HARNESS, CPU_WATCHER } from '../history/event.js';

interface Delay {
  readonly from: number;
  readonly until: number;
  /** For how long the process was runnable but had no CPU, according to the kernel. */
  readonly queuedMs: number;
}

/** The intervals in which the event loop of a process did not run. All results are in ms. */
export class EventLoopDelays {
  readonly #byProcess = new Map<string, Delay[]>();

  observe(event: HistoryEvent): void {
    if (event.op !== 'late') return;
    const delays = this.#byProcess.get(event.process) ?? [];
    this.#byProcess.set(event.process, delays);
    delays.push({ from: event.t - event.ms, until: event.t, queuedMs: event.queuedMs ?? 0 });
  }

  /** For how long the event loop of a process did not run, for any reason. */
  delayedMs(process: string, from: number, until: number): number {
    return this.#sum(process, from, until, () => Infinity);
  }

  /** For how long a CPU was unavailable, as measured by an idle process that is pinned to it. */
  cpuUnavailableMs(from: number, until: number): number {
    const watchers = [...this.#byProcess.keys()].filter((name) => name.startsWith(CPU_WATCHER));
    // Not the sum: when the whole machine stalls, every watcher reports the same interval.
    return Math.max(0, ...watchers.map((watcher) => this.delayedMs(watcher, from, until)));
  }

  /**
   * For how long the machine delayed a process or its requests, as measured by the kernel, the harness process and the CPU watchers.
   * The worker's own timer delay is no evidence: the library under test could have caused it.
   */
  stalledMs(process: string, from: number, until: number): number {
    const withoutCpu = this.#sum(process, from, until, ({ queuedMs }) => queuedMs);
    return withoutCpu + this.delayedMs(HARNESS, from, until) + this.cpuUnavailableMs(from, until);
  }

  #sum(process: string, from: number, until: number, getLimit: (delay: Delay) => number): number {
    let ms = 0;
    for (const delay of this.#byProcess.get(process) ?? []) {
      ms += Math.max(0, Math.min(Math.min(delay.until, until) - Math.max(delay.from, from), getLimit(delay)));
    }
    return ms;
  }
}
