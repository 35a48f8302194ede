import type { HistoryEvent, StoreEvent } from '../history/event.js';
import type { Rule, Violation } from './rule.js';

/**
 * (g) What is given back, is lost or has ended is not renewed any more: that would keep a key for an owner who has forgotten
 * it, or call a lease held again that was not. A process can be stopped after it has decided to ask, so the time counts that
 * it decided by.
 */
export class RenewalsRule implements Rule {
  readonly #safeUntil = new Map<string, number>();
  /** Why a hold is over, by owner. */
  readonly #over = new Map<string, string>();
  readonly #violations: Violation[] = [];

  see(event: HistoryEvent): void {
    if (event.op !== 'store') return;
    const { what, phase, owner, safeUntil } = event;
    if (safeUntil !== undefined) this.#safeUntil.set(owner, Math.max(safeUntil, this.#safeUntil.get(owner) ?? 0));
    if (what === 'renew') this.#checkRenewal(event);
    else if (what !== 'grant' && phase === 'invoke') this.#over.set(owner, 'it was given back');
  }

  violations(): Violation[] {
    return this.#violations;
  }

  #checkRenewal({ phase, key, owner, decidedAt = 0 }: StoreEvent): void {
    if (phase === 'no') this.#over.set(owner, 'the store had refused that');
    if (phase !== 'invoke') return;
    const isLate = decidedAt > (this.#safeUntil.get(owner) ?? Infinity);
    const why = isLate ? 'it had ended for its holder' : this.#over.get(owner);
    if (why) this.#violations.push({ rule: 'renewals', what: `${key} was renewed after ${why}` });
  }
}
