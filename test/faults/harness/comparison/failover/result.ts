import { type Contender, withDefaults } from './contenders.js';
import type { Outcome } from './observations.js';
import { type Procedure, PROCEDURES } from './procedures.js';

/** One failover. */
export interface Round {
  readonly procedure: Procedure;
  /** By the name of the contender. */
  readonly outcomes: ReadonlyMap<string, Outcome>;
  /** The versions of Redis and ioredis, and of each other library by its name. */
  readonly versions: Readonly<Record<string, string>>;
}

export interface FailoverComparison {
  /** The seed of the first round of each procedure. Later rounds have consecutive seeds. */
  readonly seed: number;
  /** The longest delay of the harness's event loop. A long one indicates an overloaded machine. */
  readonly longestStallMs: number;
  readonly rounds: readonly Round[];
}

/** Returns one measure for each round of a procedure. */
export function listValues(
  { rounds }: FailoverComparison,
  procedure: Procedure,
  { name }: Contender,
  measure: keyof Outcome,
): number[] {
  return rounds.filter((round) => round.procedure === procedure).map(({ outcomes }) => outcomes.get(name)![measure]);
}

/** Whether nestjs-locked had a second holder in a configuration that the manual calls safe. */
export function hasFailed(comparison: FailoverComparison): boolean {
  return PROCEDURES.some((procedure) =>
    listValues(comparison, procedure, withDefaults, 'secondHolders').some((value) => value > 0),
  );
}
