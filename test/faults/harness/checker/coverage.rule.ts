import type { HistoryEvent } from '../history/event.js';
import type { Rule, Violation } from './rule.js';

/** If this many pauses produce no stale holder, the pauses do not hit processes that hold a key. */
const MIN_PAUSES = 50;

/** Fails a run in which the fault never took effect, because such a run proves nothing. */
export class CoverageRule implements Rule {
  #hits = 0;

  /** @param isEvidence recognises effects that only the affected workers can observe */
  constructor(private readonly isEvidence: (event: HistoryEvent) => boolean = () => false) {}

  observe(event: HistoryEvent): void {
    if (event.op === 'fault' && event.phase === 'end') this.#hits += event.hits;
    else if (this.isEvidence(event)) this.#hits++;
  }

  violations(): Violation[] {
    return this.#hits > 0 ? [] : [{ rule: 'coverage', description: 'the fault had no effect' }];
  }
}

/**
 * Evidence of stale holders: lost unfenced writes, requests that the fencing check rejected, and failed `assertHeld()`
 * calls.
 */
export interface StaleHolderEvidence {
  readonly faults: number;
  readonly plainLost: number;
  readonly staleRefused: number;
  readonly denied: number;
}

/** Fails a run in which many processes were paused beyond their lease, but none acted as a stale holder. */
export function ineffectivePauses({ faults, plainLost, staleRefused, denied }: StaleHolderEvidence): Violation[] {
  if (faults < MIN_PAUSES || plainLost + staleRefused + denied > 0) return [];
  return [{ rule: 'coverage', description: `${faults} pauses produced no stale holder` }];
}
