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
import { StruckRule } from './struck.rule.js';
import { TroubleRule } from './trouble.rule.js';
import type { Violation } from './rule.js';
import { WaitingRule } from './waiting.rule.js';

export interface Verdict {
  readonly violations: readonly Violation[];
  /** What breaks a rule as no library could avoid it on this store under this fault. */
  readonly excused: readonly Violation[];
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
  readonly excuse?: Excuse | undefined;
  /** What was seen beside the history. */
  readonly found?: readonly Violation[];
  /** Where a fault is to strike: what of a history shows that it did, beside what the nemesis says. */
  readonly isShownBy?: ((event: HistoryEvent) => boolean) | undefined;
}

/**
 * Judges a history by the rules of docs/faults.md, in one pass. All processes share one clock, so the order of what they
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
  const halfLease = new HalfLeaseRule();
  const handoffs = new Handoffs();
  const figures = new FiguresOf();
  const rules = [
    new AssertRule(),
    new RenewalsRule(),
    new OwnersRule(),
    new TroubleRule(),
    ...(blocksLoops ? [] : [new BlockingRule(spells)]),
    ...(isShownBy ? [new StruckRule(isShownBy)] : []),
  ];
  for (const event of events) {
    for (const part of [claims, spells, strikes, waiting, hangUps, errors, halfLease, handoffs, figures, ...rules])
      part.see(event);
  }
  const byKey = claims.byKey();
  const all: Violation[] = [
    ...found,
    ...overlaps(byKey),
    ...tokensOutOfOrder(byKey),
    ...halfLease.violations(spells),
    ...(usesQueue ? handoffs.violations() : []),
    ...waiting.violations(spells),
    ...hangUps.violations(spells),
    ...errors.violations(),
    ...(isHarmless ? errors.needless(byKey, spells, leaseMs) : []),
    ...toldTooLate(claims.all, spells),
    ...(isHarmless || keepsLeases ? needlessLosses(claims.all, spells, leaseMs) : []),
    ...rules.flatMap((rule) => rule.violations()),
  ];
  const isExcused = (violation: Violation): boolean => excuse?.(violation, { strikes: strikes.all, leaseMs }) ?? false;
  const violations = all.filter((violation) => !isExcused(violation));
  return { violations, excused: all.filter(isExcused), figures: figures.of(claims.all, handoffs.count) };
}
