import type { LeaseBounds, HistoryEvent } from '../history/event.js';
import type { Claim } from './claims.js';
import type { EventLoopDelays } from './event-loop-delays.js';
import type { Rule, Violation } from './rule.js';

/** How late a timer may fire in a process that was not paused. */
const TIMER_TOLERANCE_MS = 25;

/**
 * A holder is notified of a loss before the lease can expire in the backend: at the safety margin before its deadline,
 * or as soon as its event loop runs again.
 */
export function lateLossSignals(claims: readonly Claim[], delays: EventLoopDelays): Violation[] {
  return claims.flatMap(({ call, process, lost, released }): Violation[] => {
    if (!lost) {
      const isUnreported = released?.safeUntil !== undefined && released.at > released.safeUntil;
      return isUnreported
        ? [{ rule: 'signal', description: `${call} was never notified that its lease had ended` }]
        : [];
    }
    if (lost.safeUntil === undefined) return [];
    const pausedMs = delays.delayedMs(process, lost.safeUntil, lost.at);
    // The start of a pause is only known to within one timer period.
    const lateMs = lost.at - lost.safeUntil - pausedMs - (pausedMs > 0 ? TIMER_TOLERANCE_MS : 0);
    if (lateMs <= TIMER_TOLERANCE_MS) return [];
    return [{ rule: 'signal', description: `${call} was notified of its loss ${lateMs.toFixed(1)} ms too late` }];
  });
}

/** Reports every lost lease that no machine stall explains. For faults that must not cause losses. */
export function unjustifiedLosses(claims: readonly Claim[], delays: EventLoopDelays, leaseMs: number): Violation[] {
  return claims.flatMap(({ call, process, from, lost }): Violation[] => {
    // A stall during or shortly before the last lease period may have delayed the renewal.
    if (!lost || delays.stalledMs(process, Math.max(from, lost.at - leaseMs) - leaseMs / 2, lost.at) > leaseMs / 6)
      return [];
    return [{ rule: 'loss', description: `${call} lost its lease under a fault that should not affect leases` }];
  });
}

/** `assertHeld()` never passes after the lease has expired, been released or been lost. No stall excuses that. */
export class AssertRule implements Rule {
  readonly #endedCalls = new Set<string>();
  readonly #violations: Violation[] = [];

  observe(event: HistoryEvent): void {
    if (event.op === 'lost' || event.op === 'revoked' || (event.op === 'release' && event.phase === 'invoke'))
      this.#endedCalls.add(event.call);
    if (event.op !== 'assert' || !event.held) return;
    const reason = this.#endedCalls.has(event.call)
      ? 'was released or lost'
      : hasEnded(event)
        ? 'had ended'
        : undefined;
    if (reason)
      this.#violations.push({
        rule: 'assert',
        description: `${event.call}: assertHeld() passed after the lease ${reason}`,
      });
  }

  violations(): Violation[] {
    return this.#violations;
  }
}

/** For the holder, a lease ends one safety margin before its deadline in the backend. */
function hasEnded({ calledAt, safeUntil, deadline }: LeaseBounds & { readonly calledAt: number }): boolean {
  return calledAt > (safeUntil ?? deadline);
}
