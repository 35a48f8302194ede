import { closeSync, openSync, writeSync } from 'node:fs';
import type { EventData } from './event.js';

const SAMPLES = 20;

/** The offset from `performance.now()` to CLOCK_MONOTONIC, which all processes of a machine share. */
const CLOCK_OFFSET_MS = measureClockOffset();

/** Uses the fastest of several samples, because the process can be preempted between two clock readings. */
function measureClockOffset(): number {
  const samples = Array.from({ length: SAMPLES }, () => {
    const before = performance.now();
    const boot = Number(process.hrtime.bigint()) / 1e6;
    const after = performance.now();
    return { took: after - before, offset: boot - (before + after) / 2 };
  });
  return samples.reduce((best, sample) => (sample.took < best.took ? sample : best)).offset;
}

/** Converts a monotonic time of this process, such as a deadline, to the clock that all processes share. */
export function toSharedTime(mono: number): number {
  return mono + CLOCK_OFFSET_MS;
}

/** Records the events of one process. Each line is written synchronously, so that SIGKILL loses no recorded event. */
export class Recorder {
  readonly #file: number;

  constructor(
    path: string,
    private readonly process: string,
  ) {
    this.#file = openSync(path, 'a');
  }

  /** @param process the process that the event is about. The harness uses it to record that a worker has ended */
  add(data: EventData, process = this.process): void {
    const t = toSharedTime(performance.now());
    writeSync(this.#file, `${JSON.stringify({ t, process, ...data })}\n`);
  }

  close(): void {
    closeSync(this.#file);
  }
}
