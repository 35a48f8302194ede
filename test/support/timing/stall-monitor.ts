import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import { now, type Period } from './period.js';
import type { CpuSample, StallHistory } from './stall-history.js';

/**
 * A CPU wait this close to a call may count for it. A shorter interval would itself load the machine. While a test blocks
 * its event loop, no sample is taken, so all waits of that time count together.
 */
const SAMPLE_INTERVAL_MS = 250;

/**
 * Measures stalls of the machine without looking at the code under test. Code that sleeps, hangs or blocks its own event loop does not
 * register: pauses are measured on a separate thread, and CPU waits by the kernel, for this process and its descendants.
 */
export class StallMonitor {
  readonly #probe = new Worker(new URL('./stall-probe.worker.mjs', import.meta.url), { execArgv: [] });
  readonly #sampler = setInterval(() => this.#sample(), SAMPLE_INTERVAL_MS);
  readonly #cpuSamples: CpuSample[] = [];
  #sampledAt = now();
  #totalWaits = readCpuWaits([process.pid]);

  /** Returns all stalls so far. Call it once before the test, to wait until the probe is running. */
  async read(): Promise<StallHistory> {
    this.#probe.postMessage('read');
    const [pauses] = (await once(this.#probe, 'message')) as [Period[]];
    this.#sample();
    return { pauses, cpuSamples: [...this.#cpuSamples] };
  }

  async stop(): Promise<void> {
    clearInterval(this.#sampler);
    await this.#probe.terminate();
  }

  #sample(): void {
    const sampledAt = now();
    const totalWaits = readCpuWaits([process.pid]);
    // This thread can stall while it reads, so the sample includes the time of both readings.
    this.#cpuSamples.push({ from: this.#sampledAt, until: now(), waits: increases(this.#totalWaits, totalWaits) });
    this.#sampledAt = sampledAt;
    this.#totalWaits = totalWaits;
  }
}

/**
 * Measures how long the given processes and their descendants wait for a CPU. Always 0 on systems other than Linux.
 *
 * @returns a function that returns the wait so far in ms, summed over the threads that still exist
 */
export function watchCpuWait(pids: readonly number[]): () => number {
  const baseline = readCpuWaits(pids);
  return () => [...increases(baseline, readCpuWaits(pids)).values()].reduce((sum, ms) => sum + ms, 0);
}

/** The pids of the direct children of this process. */
export function childPids(): number[] {
  return threadsOf(process.pid).flatMap((thread) => numbersIn(`/proc/self/task/${thread}/children`));
}

function increases(before: ReadonlyMap<string, number>, after: ReadonlyMap<string, number>): Map<string, number> {
  return new Map([...after].map(([thread, ms]) => [thread, ms - (before.get(thread) ?? 0)]));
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
