import type { Variant } from './service/report.entity.js';

/** The tick counts of one job variant, as printed by `--json`. */
export interface Result {
  readonly ticks: number;
  readonly doneOnce: number;
  readonly lost: number;
  readonly repeated: number;
  /** Ticks that were still pending when the next tick became due, and were merged into it. */
  readonly merged: number;
  /** Ticks that one instance started and another took over, after the first was killed or paused. */
  readonly takenOver: number;
}

/** The tick events that the instances reported. */
interface ReportedEvents {
  readonly takeovers?: number;
  readonly merged?: ReadonlySet<number>;
}

export type Results = Readonly<Record<Variant, Result>>;

/** @param runs the number of completed runs for each tick */
export function summariseTicks(
  ticks: readonly number[],
  runs: ReadonlyMap<number, number>,
  { takeovers = 0, merged = new Set() }: ReportedEvents = {},
): Result {
  const mergedCount = ticks.filter((tick) => !runs.has(tick) && merged.has(tick)).length;
  const runCounts = ticks.map((tick) => runs.get(tick) ?? 0);
  const count = (predicate: (runs: number) => boolean): number => runCounts.filter(predicate).length;
  return {
    ticks: ticks.length,
    doneOnce: count((n) => n === 1),
    lost: count((n) => n === 0) - mergedCount,
    repeated: count((n) => n > 1),
    merged: mergedCount,
    takenOver: takeovers,
  };
}

export function isDoneOnce({ ticks, doneOnce, merged }: Result): boolean {
  return doneOnce + merged === ticks;
}
