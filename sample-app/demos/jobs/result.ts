import type { Way } from '../../app/reports/report.entity.js';

/** What became of the ticks of one way. */
export interface Result {
  readonly ticks: number;
  readonly doneOnce: number;
  readonly lost: number;
  readonly repeated: number;
  /** Due for so long that the next one was due, too, and was done in its place. */
  readonly merged: number;
  /** Begun by an instance that was killed or stopped, and done by another one. */
  readonly takenOver: number;
}

/** What the instances told of the ticks. */
interface Heard {
  readonly takeOvers?: number;
  readonly merged?: ReadonlySet<number>;
}

export type Results = Readonly<Record<Way, Result>>;

/** @param runs how often each tick was done */
export function resultOf(
  ticks: readonly number[],
  runs: ReadonlyMap<number, number>,
  { takeOvers = 0, merged = new Set() }: Heard = {},
): Result {
  const left = ticks.filter((tick) => !runs.has(tick) && merged.has(tick)).length;
  const times = ticks.map((tick) => runs.get(tick) ?? 0);
  const count = (isMeant: (runs: number) => boolean): number => times.filter(isMeant).length;
  return {
    ticks: ticks.length,
    doneOnce: count((n) => n === 1),
    lost: count((n) => n === 0) - left,
    repeated: count((n) => n > 1),
    merged: left,
    takenOver: takeOvers,
  };
}

export function isDoneOnce({ ticks, doneOnce, merged }: Result): boolean {
  return doneOnce + merged === ticks;
}
