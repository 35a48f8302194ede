import type { RuleName, Violation } from '../checker/rule.js';
import type { Run } from '../laboratory.js';
import type { Source } from './source.js';

type Counts = Partial<Record<RuleName, number>>;

/** The results of one fault on one backend, summed over all seeds. */
export interface Cell extends Source {
  readonly store: string;
  readonly fault: string;
  /** Whether the backend cannot keep some rule under this fault, even if these runs did not show it. */
  readonly hasKnownLimit: boolean;
  readonly seeds: number;
  /** The minimum time for which faults were injected in each run. */
  readonly seconds: number;
  readonly faults: number;
  readonly grants: number;
  readonly handoffs: number;
  readonly losses: number;
  readonly toldInTime: number;
  readonly asserted: number;
  readonly denied: number;
  readonly plainLost: number;
  readonly fencedLost: number;
  readonly staleRefused: number;
  /** Until every key had been granted again after the last bout; null where one was not. */
  readonly backAfterMs: number | null;
  readonly stallExcuses: number;
  readonly violations: Counts;
  readonly excused: Counts;
}

export function cellsOf(runs: readonly Run[], ms: number, source: Source): Cell[] {
  const groups = new Map<string, Run[]>();
  for (const run of runs) {
    const key = `${run.store} ${run.fault}`;
    groups.set(key, [...(groups.get(key) ?? []), run]);
  }
  return [...groups.values()].map((group) => cellOf(group, ms, source));
}

function cellOf(runs: readonly Run[], ms: number, source: Source): Cell {
  const sum = (of: (run: Run) => number): number => runs.reduce((total, run) => total + of(run), 0);
  const { store, fault, hasKnownLimit } = runs[0] as Run;
  return {
    ...{ store, fault, ...source, hasKnownLimit, seeds: runs.length, seconds: ms / 1_000 },
    faults: sum(({ faults }) => faults),
    grants: sum(({ grants }) => grants),
    handoffs: sum(({ handoffs }) => handoffs),
    losses: sum(({ losses }) => losses),
    toldInTime: sum(({ toldInTime }) => toldInTime),
    asserted: sum(({ asserted }) => asserted),
    denied: sum(({ denied }) => denied),
    plainLost: sum(({ plainLost }) => plainLost),
    fencedLost: sum(({ fencedLost }) => fencedLost),
    staleRefused: sum(({ staleRefused }) => staleRefused),
    backAfterMs: finite(Math.round(Math.max(...runs.map(({ backAfterMs }) => backAfterMs)))),
    stallExcuses: sum(({ stallExcuses }) => stallExcuses),
    violations: countsOf(runs.flatMap(({ violations }) => violations)),
    excused: countsOf(runs.flatMap(({ excused }) => excused)),
  };
}

/** JSON knows no infinity. */
function finite(ms: number): number | null {
  return Number.isFinite(ms) ? ms : null;
}

function countsOf(violations: readonly Violation[]): Counts {
  const counts: Counts = {};
  for (const { rule } of violations) counts[rule] = (counts[rule] ?? 0) + 1;
  return counts;
}

export type Outcome = 'passed' | 'limited' | 'failed';

export function outcomeOf({ violations, hasKnownLimit }: Cell): Outcome {
  if (Object.keys(violations).length > 0) return 'failed';
  return hasKnownLimit ? 'limited' : 'passed';
}
