import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { Worker } from 'node:worker_threads';

/** How much the machine delayed a test, in ms. */
export interface Stall {
  /** The longest single pause of an idle thread. Only such a pause explains an expired lease or a missed heartbeat. */
  readonly pauseMs: number;
  /** The total time that the most delayed thread waited for a CPU, or `pauseMs` if that is longer. Explains slow progress. */
  readonly delayMs: number;
}

/** A process that exits takes its counters with it, so they are sampled while it runs. */
const SAMPLE_INTERVAL_MS = 500;

/**
 * Measures stalls of the machine without looking at the code under test. Code that sleeps, hangs or blocks its own event loop does not
 * register: pauses are measured on a separate thread, and CPU waits by the kernel, for this process and its descendants.
 */
export class StallMonitor {
  readonly #probe = new Worker(new URL('./stall-probe.worker.mjs', import.meta.url), { execArgv: [] });
  readonly #sampler = setInterval(() => this.#sample(), SAMPLE_INTERVAL_MS);
  #baseline = new Map<string, number>();
  #cpuWaitMs = 0;

  /** Returns the stall since the previous call, and starts a new measurement. */
  async take(): Promise<Stall> {
    this.#probe.postMessage('read');
    const [pauseMs] = (await once(this.#probe, 'message')) as [number];
    this.#baseline = this.#sample();
    const delayMs = Math.max(pauseMs, this.#cpuWaitMs);
    this.#cpuWaitMs = 0;
    return { pauseMs, delayMs };
  }

  async stop(): Promise<void> {
    clearInterval(this.#sampler);
    await this.#probe.terminate();
  }

  #sample(): Map<string, number> {
    const waits = readCpuWaits([process.pid]);
    this.#cpuWaitMs = Math.max(this.#cpuWaitMs, ...increases(this.#baseline, waits));
    return waits;
  }
}

/**
 * Measures how long the given processes and their descendants wait for a CPU. Always 0 on systems other than Linux.
 *
 * @returns a function that returns the wait so far in ms, summed over the threads that still exist
 */
export function watchCpuWait(pids: readonly number[]): () => number {
  const baseline = readCpuWaits(pids);
  return () => increases(baseline, readCpuWaits(pids)).reduce((sum, ms) => sum + ms, 0);
}

/** The pids of the direct children of this process. */
export function childPids(): number[] {
  return threadsOf(process.pid).flatMap((thread) => numbersIn(`/proc/self/task/${thread}/children`));
}

function increases(before: ReadonlyMap<string, number>, after: ReadonlyMap<string, number>): number[] {
  return [...after].map(([thread, ms]) => ms - (before.get(thread) ?? 0));
}

/** Returns the time that each thread has spent in the run queue, in ms, by thread id. */
function readCpuWaits(pids: readonly number[], waits = new Map<string, number>()): Map<string, number> {
  for (const pid of pids) {
    for (const thread of threadsOf(pid)) {
      // The fields are the time on a CPU and the time in the run queue, in ns.
      const [, waitedNs = 0] = numbersIn(`/proc/${pid}/task/${thread}/schedstat`);
      waits.set(thread, waitedNs / 1e6);
      readCpuWaits(numbersIn(`/proc/${pid}/task/${thread}/children`), waits);
    }
  }
  return waits;
}

function threadsOf(pid: number): string[] {
  return orEmpty(() => readdirSync(`/proc/${pid}/task`));
}

function numbersIn(file: string): number[] {
  return orEmpty(() => readFileSync(file, 'utf8').trim().split(' ').filter(Boolean)).map(Number);
}

/** Reading fails if the thread has exited, or if the system has no /proc. */
function orEmpty(read: () => string[]): string[] {
  try {
    return read();
  } catch {
    return [];
  }
}
