import { longestStandstill, type ObservedHold } from '../observations.js';
import { PROCESSES } from './settings.js';

export interface KeyHold extends ObservedHold {
  readonly key: string;
}

/** Times on the shared clock. */
export interface Timeline {
  /** Just before the first command of the procedure. */
  readonly startedAt: number;
  /** When the old master was seen to be a replica. Later grants can only come from the new master. */
  readonly demotedAt: number;
  readonly endedAt: number;
}

/** What happened to one library in one round. */
export interface Outcome {
  readonly grants: number;
  readonly secondHolders: number;
  /** The holders whose library reported a loss before their work was done. */
  readonly notifiedHolders: number;
  /** The longest time without a new grant, from the start of the failover. */
  readonly longestGapMs: number;
}

export function summarize(holds: readonly KeyHold[], { startedAt, endedAt }: Timeline): Outcome {
  const firstChecks = holds.map((hold) => ({ ...hold, checks: hold.checks.slice(0, 1) }));
  return {
    grants: holds.length,
    secondHolders: countSecondHolders(holds),
    notifiedHolders: holds.filter(({ wasTold }) => wasTold).length,
    longestGapMs: Math.round(longestStandstill(firstChecks, startedAt, endedAt)),
  };
}

/** Counts the holders that began to work while an earlier holder of the key was still assured of its lock. */
export function countSecondHolders(holds: readonly KeyHold[]): number {
  const spans = holds
    .filter(({ checks }) => checks.length > 0)
    .map(({ key, checks }) => ({ key, from: checks[0]!, until: checks.at(-1)! }))
    .sort((a, b) => a.from - b.from);
  const heldUntil = new Map<string, number>();
  let secondHolders = 0;
  for (const { key, from, until } of spans) {
    const earlierUntil = heldUntil.get(key) ?? -Infinity;
    if (from < earlierUntil) secondHolders++;
    heldUntil.set(key, Math.max(earlierUntil, until));
  }
  return secondHolders;
}

/** Returns why the holds of one library say nothing about the failover, or undefined if they are valid. */
export function findFlaw(holds: readonly KeyHold[], timeline: Timeline, isControl: boolean): string | undefined {
  const before = holds.filter(({ checks: [first] }) => first !== undefined && first < timeline.startedAt);
  const after = holds.filter(({ checks: [first] }) => first !== undefined && first > timeline.demotedAt);
  if (countProcesses(before) < PROCESSES) return 'a process got no lock before the failover';
  if (countProcesses(after) < PROCESSES) return 'a process got no lock after the failover';
  if (isControl) return countSecondHolders(holds) === 0 ? 'the control had no second holder' : undefined;
  return countSecondHolders(before) > 0 ? 'a key had a second holder before the failover' : undefined;
}

function countProcesses(holds: readonly KeyHold[]): number {
  return new Set(holds.map(({ slot }) => slot)).size;
}
