import type { Period } from './period.js';

/** How much the machine delayed a call, in ms. */
export interface Stall {
  /** The longest single pause of an idle thread. Only such a pause explains an expired lease or a missed heartbeat. */
  readonly pauseMs: number;
  /** The total time that the most delayed thread waited for a CPU, or `pauseMs` if that is longer. Explains slow progress. */
  readonly delayMs: number;
}

/** The time between two readings of the kernel's counters. */
export interface CpuSample extends Period {
  /** How long each thread waited for a CPU, in ms, by thread id. */
  readonly waits: ReadonlyMap<string, number>;
}

export interface StallHistory {
  readonly pauses: readonly Period[];
  readonly cpuSamples: readonly CpuSample[];
}

/**
 * Returns the stall that hit a period. A pause or a sample that overlaps the period counts in full, so the result is
 * never too small.
 *
 * @param withinMs adds up CPU waits only over the worst part of the period that has this length
 */
export function measureStall(history: StallHistory, period: Period, withinMs = Infinity): Stall {
  const pauses = selectOverlapping(history.pauses, period);
  const pauseMs = Math.max(0, ...pauses.map(({ from, until }) => until - from));
  const samples = selectOverlapping(history.cpuSamples, period);
  const parts = samples.map(({ until }) => selectOverlapping(samples, { from: until, until: until + withinMs }));
  return { pauseMs, delayMs: Math.max(pauseMs, ...parts.map(findLongestCpuWait)) };
}

function selectOverlapping<T extends Period>(candidates: readonly T[], period: Period): T[] {
  return candidates.filter(({ from, until }) => from < period.until && until >= period.from);
}

function findLongestCpuWait(samples: readonly CpuSample[]): number {
  const totals = new Map<string, number>();
  for (const { waits } of samples) {
    for (const [thread, ms] of waits) totals.set(thread, (totals.get(thread) ?? 0) + ms);
  }
  return Math.max(0, ...totals.values());
}
