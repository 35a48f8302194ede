import type { HistoryEvent } from '../history/event.js';
import type { Rule, Violation } from './rule.js';

/**
 * No two processes ask in the name of one owner, however they were started, nor does one for two holds: what is late of one
 * hold, a renewal or a release, would work on the other.
 */
export class OwnersRule implements Rule {
  readonly #processOf = new Map<string, string>();
  readonly #used = new Set<string>();
  readonly #violations: Violation[] = [];

  see(event: HistoryEvent): void {
    if (event.op !== 'store') return;
    const { process, owner, what } = event;
    const first = this.#processOf.get(owner) ?? process;
    this.#processOf.set(owner, first);
    if (first !== process) this.#add(`${first} and ${process} are one owner`);
    if (what === 'grant' && event.phase === 'invoke' && this.#used.has(owner)) {
      this.#add(`${process} asks again as an owner that had a hold`);
    }
    const isEnd = event.phase === 'invoke' && (what === 'give-back' || what === 'abandon');
    if (isEnd || (what === 'grant' && event.phase === 'ok')) this.#used.add(owner);
  }

  violations(): Violation[] {
    return this.#violations;
  }

  #add(what: string): void {
    this.#violations.push({ rule: 'owners', what });
  }
}
