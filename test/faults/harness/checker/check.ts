import type { HistoryEvent } from '../history/event.js';
import { BlockingRule } from './blocking.rule.js';
import { type Excuse, Strikes } from './excuses.js';
import { overlaps, tokensOutOfOrder } from './claim.rules.js';
import { Claims } from './claims.js';
import { ErrorsRule } from './errors.rule.js';
import { type Figures, FiguresOf } from './figures.js';
import { HalfLeaseRule } from './half-lease.rule.js';
import { Handoffs } from './handoffs.js';
import { HangUpRule } from './hang-up.rule.js';
import { LateSpells } from './late-spells.js';
import { OwnersRule } from './owners.rule.js';
import { RenewalsRule } from './renewals.rule.js';
import { AssertRule, needlessLosses, toldTooLate } from './signal.rule.js';
import { tooManyStalls } from './stalls.js';
import { StruckRule } from './struck.rule.js';
import { TroubleRule } from './trouble.rule.js';
import type { Violation } from './rule.js';
import { WaitingRule } from './waiting.rule.js';

export interface Verdict {
  readonly violations: readonly Violation[];
  /** What breaks a rule as no library could avoid it on this store under this fault. */
  readonly excused: readonly Violation[];
  /** Timing checks that only passed because of a measured stall. */
  readonly stallExcuses: number;
  readonly figures: Figures;
}

export interface Conditions {
  readonly leaseMs: number;
  /** Whether what was done cannot cost anybody a lease. */
  readonly isHarmless?: boolean;
  /** Whether no lease may be lost, although calls may fail. */
  readonly keepsLeases?: boolean;
  /** Whether handoffs must have gone through the backend's queue. */
  readonly usesQueue?: boolean;
  /** Whether what was done stops event loops or keeps them at work. */
  readonly blocksLoops?: boolean;
  /** Whether the fault takes the CPU from the workers. */
  readonly starvesWorkers?: boolean;
  /** Checks outside the history that a stall has excused. */
  readonly stallExcuses?: number;
  readonly excuse?: Excuse | undefined;
  /** What was seen beside the history. */
  readonly found?: readonly Violation[];
  /** Where a fault is to strike: what of a history shows that it did, beside what the nemesis says. */
  readonly isShownBy?: ((event: HistoryEvent) => boolean) | undefined;
}

/**
 * Judges a history by the rules of docs/reference/faults.md, in one pass. All processes share one clock, so the order of what they
 * did is known, and nothing has to be searched.
 *
 * @param events in the order of time
 */
export function check(events: readonly HistoryEvent[], conditions: Conditions): Verdict {
  const {
    leaseMs,
    isHarmless = false,
    keepsLeases = false,
    usesQueue = false,
    blocksLoops = false,
    starvesWorkers = false,
    isShownBy,
    excuse,
    found = [],
  } = conditions;
  const claims = new Claims();
  const spells = new LateSpells();
  const strikes = new Strikes();
  const waiting = new WaitingRule();
  const hangUps = new HangUpRule();
  const errors = new ErrorsRule();
  const blocking = new BlockingRule();
  const halfLease = new HalfLeaseRule();
  const handoffs = new Handoffs();
  const figures = new FiguresOf();
  const rules = [
    new AssertRule(),
    new RenewalsRule(),
    new OwnersRule(),
    new TroubleRule(),
    ...(isShownBy ? [new StruckRule(isShownBy)] : []),
  ];
  for (const event of events) {
    for (const part of [
      claims,
      spells,
      strikes,
      waiting,
      hangUps,
      errors,
      blocking,
      halfLease,
      handoffs,
      figures,
      ...rules,
    ])
      part.see(event);
  }
  const byKey = claims.byKey();
  /** The rules that a slow machine can break. Safety rules must not be listed here. */
  const timing = (workers: LateSpells, machine: LateSpells): Violation[] => [
    ...waiting.violations(workers),
    ...hangUps.violations(workers),
    ...toldTooLate(claims.all, workers),
    ...(isHarmless ? errors.needless(byKey, machine, leaseMs) : []),
    ...(isHarmless || keepsLeases ? needlessLosses(claims.all, machine, leaseMs) : []),
    ...(blocksLoops ? [] : blocking.violations(machine)),
  ];
  const late = timing(spells, spells);
  // The same rules without the measured delays show how many checks were excused. Delays that the fault injects are not stalls.
  const none = new LateSpells();
  const strict = timing(blocksLoops || starvesWorkers ? spells : none, none);
  const stallExcuses = strict.length - late.length + (conditions.stallExcuses ?? 0);
  const all: Violation[] = [
    ...found,
    ...overlaps(byKey),
    ...tokensOutOfOrder(byKey),
    ...late,
    ...halfLease.violations(spells),
    ...(usesQueue ? handoffs.violations() : []),
    ...errors.violations(),
    ...rules.flatMap((rule) => rule.violations()),
    ...tooManyStalls(stallExcuses),
  ];
  const isExcused = (violation: Violation): boolean => excuse?.(violation, { strikes: strikes.all, leaseMs }) ?? false;
  const violations = all.filter((violation) => !isExcused(violation));
  return { violations, excused: all.filter(isExcused), stallExcuses, figures: figures.of(claims.all, handoffs.count) };
}
