import type { HistoryEvent } from '../history/event.js';
import type { Rule, Violation } from './rule.js';

/**
 * An owner ID is never shared by two processes, however they were started, or reused for a second hold. Otherwise a
 * delayed renewal or release of one hold would affect the other.
 */
export class OwnersRule implements Rule {
  readonly #processByOwner = new Map<string, string>();
  readonly #used = new Set<string>();
  readonly #violations: Violation[] = [];

  observe(event: HistoryEvent): void {
    if (event.op !== 'backend') return;
    const { process, owner, request } = event;
    const first = this.#processByOwner.get(owner) ?? process;
    this.#processByOwner.set(owner, first);
    if (first !== process) this.#add(`${first} and ${process} used the same owner ID`);
    if (request === 'grant' && event.phase === 'invoke' && this.#used.has(owner)) {
      this.#add(`${process} reused the owner ID of an earlier hold`);
    }
    const isEnd = event.phase === 'invoke' && (request === 'release' || request === 'abandon');
    if (isEnd || (request === 'grant' && event.phase === 'ok')) this.#used.add(owner);
  }

  violations(): Violation[] {
    return this.#violations;
  }

  #add(description: string): void {
    this.#violations.push({ rule: 'owners', description });
  }
}
