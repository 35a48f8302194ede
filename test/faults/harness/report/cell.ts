import type { RuleName, Violation } from '../checker/rule.js';
import type { Run } from '../harness.js';
import type { Source } from './source.js';

type Counts = Partial<Record<RuleName, number>>;

/**
 * The results of one fault on one backend, summed over all seeds, as stored in faults.json. `Run` and `Stats` explain
 * the counters.
 */
export interface Cell extends Source {
  /** The name of the backend. */
  readonly store: string;
  readonly fault: string;
  /** Whether the backend cannot satisfy some rule under this fault, even if these runs did not show it. */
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
  /** The longest time from the last injection until every key was granted again. `null` if that time is infinite. */
  readonly backAfterMs: number | null;
  readonly stallExcuses: number;
  readonly violations: Counts;
  readonly excused: Counts;
}

export function toCells(runs: readonly Run[], ms: number, source: Source): Cell[] {
  const groups = new Map<string, Run[]>();
  for (const run of runs) {
    const key = `${run.store} ${run.fault}`;
    groups.set(key, [...(groups.get(key) ?? []), run]);
  }
  return [...groups.values()].map((group) => toCell(group, ms, source));
}

function toCell(runs: readonly Run[], ms: number, source: Source): Cell {
  const sum = (getValue: (run: Run) => number): number => runs.reduce((total, run) => total + getValue(run), 0);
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
    backAfterMs: finiteOrNull(Math.round(Math.max(...runs.map(({ backAfterMs }) => backAfterMs)))),
    stallExcuses: sum(({ stallExcuses }) => stallExcuses),
    violations: countByRule(runs.flatMap(({ violations }) => violations)),
    excused: countByRule(runs.flatMap(({ excused }) => excused)),
  };
}

/** JSON cannot represent Infinity. */
function finiteOrNull(ms: number): number | null {
  return Number.isFinite(ms) ? ms : null;
}

function countByRule(violations: readonly Violation[]): Counts {
  const counts: Counts = {};
  for (const { rule } of violations) counts[rule] = (counts[rule] ?? 0) + 1;
  return counts;
}

export type Outcome = 'passed' | 'limited' | 'failed';

export function getOutcome({ violations, hasKnownLimit }: Cell): Outcome {
  if (Object.keys(violations).length > 0) return 'failed';
  return hasKnownLimit ? 'limited' : 'passed';
}
