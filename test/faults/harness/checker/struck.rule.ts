import type { HistoryEvent } from '../history/event.js';
import type { Rule, Violation } from './rule.js';

/** So many pauses in which nobody came too late pause nobody who holds a key. */
const PAUSES = 50;

/** A run in which its fault never struck shows nothing. */
export class StruckRule implements Rule {
  #struck = 0;

  /** @param isShownBy what only those can tell whom it strikes */
  constructor(private readonly isShownBy: (event: HistoryEvent) => boolean = () => false) {}

  see(event: HistoryEvent): void {
    if (event.op === 'fault' && event.phase === 'end') this.#struck += event.struck;
    else if (this.isShownBy(event)) this.#struck++;
  }

  violations(): Violation[] {
    return this.#struck > 0 ? [] : [{ rule: 'void', what: 'the fault struck nobody' }];
  }
}

/** What shows that holders were late: writes lost without the fence or refused by it, and `assertHeld()` that threw. */
export interface Lateness {
  readonly faults: number;
  readonly plainLost: number;
  readonly staleRefused: number;
  readonly denied: number;
}

/** Where processes are stopped beyond their leases, some of them must come too late. */
export function pausesInVain({ faults, plainLost, staleRefused, denied }: Lateness): Violation[] {
  if (faults < PAUSES || plainLost + staleRefused + denied > 0) return [];
  return [{ rule: 'void', what: `of ${faults} processes that were stopped, none came too late` }];
}
