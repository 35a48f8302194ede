import type { HistoryEvent } from '../history/event.js';
import { BlockingRule } from './blocking.rule.js';
import { type Excuse, Disruptions } from './excuses.js';
import { overlaps, tokensOutOfOrder } from './claim.rules.js';
import { Claims } from './claims.js';
import { ErrorsRule } from './errors.rule.js';
import { type Stats, StatsCollector } from './stats.js';
import { HalfLeaseRule } from './half-lease.rule.js';
import { Handoffs } from './handoffs.js';
import { AbortRule } from './abort.rule.js';
import { EventLoopDelays } from './event-loop-delays.js';
import { OwnersRule } from './owners.rule.js';
import { RenewalsRule } from './renewals.rule.js';
import { RevokeRule } from './revoke.rule.js';
import { AssertRule, unjustifiedLosses, lateLossSignals } from './signal.rule.js';
import { tooManyStalls } from './stalls.js';
import { CoverageRule } from './coverage.rule.js';
import { UnexpectedRule } from './unexpected.rule.js';
import type { Violation } from './rule.js';
import { WaitingRule } from './waiting.rule.js';

export interface Verdict {
  readonly violations: readonly Violation[];
  /** Violations within a known limit of this backend under this fault. */
  readonly excused: readonly Violation[];
  /** Timing checks that only passed because of a measured stall. */
  readonly stallExcuses: number;
  readonly stats: Stats;
}

export interface Conditions {
  readonly leaseMs: number;
  /** Whether the fault must cause neither lost leases nor backend errors. */
  readonly isHarmless?: boolean;
  /** Whether no lease may be lost, although calls may fail. */
  readonly keepsLeases?: boolean;
  /** Whether handoffs must have gone through the backend's queue. */
  readonly usesQueue?: boolean;
  /** Whether the fault itself pauses or blocks event loops. */
  readonly blocksLoops?: boolean;
  /** Whether the fault takes the CPU from the workers. */
  readonly starvesWorkers?: boolean;
  /** Checks outside the history that a stall has excused. */
  readonly stallExcuses?: number;
  /** Recognises the violations that belong to a known limit of the backend. */
  readonly excuse?: Excuse | undefined;
  /** Violations that were found outside the history, such as leftover locks. */
  readonly found?: readonly Violation[];
  /** Recognises events that prove that the fault took effect. Without it, the checker does not require any effect. */
  readonly isEvidence?: ((event: HistoryEvent) => boolean) | undefined;
}

/**
 * Checks a history against the rules of docs/reference/faults.md, in one pass. All processes share one clock, so the
 * order of their events is known and the checker does not have to search for a valid order.
 *
 * @param events sorted by time
 */
export function check(events: readonly HistoryEvent[], conditions: Conditions): Verdict {
  const {
    leaseMs,
    isHarmless = false,
    keepsLeases = false,
    usesQueue = false,
    blocksLoops = false,
    starvesWorkers = false,
    isEvidence,
    excuse,
    found = [],
  } = conditions;
  const claims = new Claims();
  const delays = new EventLoopDelays();
  const disruptions = new Disruptions();
  const waiting = new WaitingRule();
  const aborts = new AbortRule();
  const errors = new ErrorsRule();
  const blocking = new BlockingRule();
  const halfLease = new HalfLeaseRule();
  const handoffs = new Handoffs();
  const stats = new StatsCollector();
  const rules = [
    new AssertRule(),
    new RenewalsRule(),
    new OwnersRule(),
    new RevokeRule(),
    new UnexpectedRule(),
    ...(isEvidence ? [new CoverageRule(isEvidence)] : []),
  ];
  for (const event of events) {
    for (const observer of [
      claims,
      delays,
      disruptions,
      waiting,
      aborts,
      errors,
      blocking,
      halfLease,
      handoffs,
      stats,
      ...rules,
    ])
      observer.observe(event);
  }
  const byKey = claims.byKey();
  /** The rules that a slow machine can break. Safety rules must not be listed here. */
  const checkTiming = (workers: EventLoopDelays, machine: EventLoopDelays): Violation[] => [
    ...waiting.violations(workers),
    ...aborts.violations(workers),
    ...lateLossSignals(claims.all, workers),
    ...(isHarmless ? errors.unjustified(byKey, machine, leaseMs) : []),
    ...(isHarmless || keepsLeases ? unjustifiedLosses(claims.all, machine, leaseMs) : []),
    ...(blocksLoops ? [] : blocking.violations(machine)),
  ];
  const timingViolations = checkTiming(delays, delays);
  // The same rules without the measured delays show how many checks were excused. Delays that the fault injects are not
  // stalls.
  const noDelays = new EventLoopDelays();
  const strictViolations = checkTiming(blocksLoops || starvesWorkers ? delays : noDelays, noDelays);
  const stallExcuses = strictViolations.length - timingViolations.length + (conditions.stallExcuses ?? 0);
  const all: Violation[] = [
    ...found,
    ...overlaps(byKey),
    ...tokensOutOfOrder(byKey),
    ...timingViolations,
    ...halfLease.violations(delays),
    ...(usesQueue ? handoffs.violations() : []),
    ...errors.violations(),
    ...rules.flatMap((rule) => rule.violations()),
    ...tooManyStalls(stallExcuses),
  ];
  const isExcused = (violation: Violation): boolean =>
    excuse?.(violation, { disruptions: disruptions.all, leaseMs }) ?? false;
  const violations = all.filter((violation) => !isExcused(violation));
  return {
    violations,
    excused: all.filter(isExcused),
    stallExcuses,
    stats: stats.summarise(claims.all, handoffs.count),
  };
}
