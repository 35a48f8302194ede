import { closeSync, openSync, writeSync } from 'node:fs';
import type { Happening } from './event.js';

const SAMPLES = 20;

/** Between performance.now() and CLOCK_MONOTONIC, which all processes of a machine share. */
const SINCE_BOOT_MS = sinceBoot();

/** The sample that took the shortest: between two readings of a clock a process may be made to wait. */
function sinceBoot(): number {
  const samples = Array.from({ length: SAMPLES }, () => {
    const before = performance.now();
    const boot = Number(process.hrtime.bigint()) / 1e6;
    const after = performance.now();
    return { took: after - before, offset: boot - (before + after) / 2 };
  });
  return samples.reduce((best, sample) => (sample.took < best.took ? sample : best)).offset;
}

/** Turns a time of this process, as core tells deadlines, into one that other processes understand. */
export function sharedMs(mono: number): number {
  return mono + SINCE_BOOT_MS;
}

/** Writes down what happens in one process, line by line, so that a `kill -9` loses no line that was written. */
export class Recorder {
  readonly #file: number;

  constructor(
    path: string,
    private readonly process: string,
  ) {
    this.#file = openSync(path, 'a');
  }

  /** @param process of which something is told by another: that it has ended */
  add(happening: Happening, process = this.process): void {
    const t = sharedMs(performance.now());
    writeSync(this.#file, `${JSON.stringify({ t, process, ...happening })}\n`);
  }

  close(): void {
    closeSync(this.#file);
  }
}
