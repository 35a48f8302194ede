import type { Bounded, HistoryEvent } from '../history/event.js';
import type { Claim } from './claims.js';
import type { LateSpells } from './late-spells.js';
import type { Rule, Violation } from './rule.js';

/** What timers may be late although nobody has been stopped. */
const USUAL_MS = 25;

/**
 * Whoever loses a lease is told, and before it can end at the store: a margin before its deadline, or as soon as its event
 * loop turns again.
 */
export function toldTooLate(claims: readonly Claim[], spells: LateSpells): Violation[] {
  return claims.flatMap(({ call, process, lost, givenBack }): Violation[] => {
    if (!lost) {
      const isUntold = givenBack?.safeUntil !== undefined && givenBack.at > givenBack.safeUntil;
      return isUntold ? [{ rule: 'signal', what: `${call} was never told that its lease had ended` }] : [];
    }
    if (lost.safeUntil === undefined) return [];
    const stoodStillMs = spells.within(process, lost.safeUntil, lost.at);
    // Where it began to stand still is known to a timer's period.
    const lateMs = lost.at - lost.safeUntil - stoodStillMs - (stoodStillMs > 0 ? USUAL_MS : 0);
    if (lateMs <= USUAL_MS) return [];
    return [{ rule: 'signal', what: `${call} was told of its loss ${lateMs.toFixed(1)} ms late` }];
  });
}

/** A lease is not lost where nothing has threatened it. */
export function needlessLosses(claims: readonly Claim[], spells: LateSpells, leaseMs: number): Violation[] {
  return claims.flatMap(({ call, process, from, lost }): Violation[] => {
    // What this machine kept waiting in the time of the last lease may have renewed too late.
    if (!lost || spells.stalled(process, Math.max(from, lost.at - leaseMs) - leaseMs / 2, lost.at) > leaseMs / 6)
      return [];
    return [{ rule: 'loss', what: `${call} lost its lease, and nothing had threatened it` }];
  });
}

/** `assertHeld()` never passes once the lease has ended, or was released or lost, whatever stood still. */
export class AssertRule implements Rule {
  readonly #over = new Set<string>();
  readonly #violations: Violation[] = [];

  see(event: HistoryEvent): void {
    if (event.op === 'lost' || (event.op === 'release' && event.phase === 'invoke')) this.#over.add(event.call);
    if (event.op !== 'assert' || !event.held) return;
    const why = this.#over.has(event.call) ? 'was over' : hasEnded(event) ? 'had ended' : undefined;
    if (why)
      this.#violations.push({ rule: 'assert', what: `${event.call} was told that it holds a lease that ${why}` });
  }

  violations(): Violation[] {
    return this.#violations;
  }
}

/** For its holder, who is to stop a margin before the store does. */
function hasEnded({ askedAt, safeUntil, deadline }: Bounded & { readonly askedAt: number }): boolean {
  return askedAt > (safeUntil ?? deadline);
}
