import type { HistoryEvent } from '../history/event.js';
import type { LateSpells } from './late-spells.js';
import type { Violation } from './rule.js';

/** Within which whoever hangs up is answered, whatever the store is up to. */
const ANSWER_MS = 20;
/** What a process may be late by before it counts as a spell. */
const UNNOTED_MS = 25;

/** Whoever hangs up while waiting is told at once: by a refusal, or by a grant that was under way. */
export class HangUpRule {
  readonly #hangUps = new Map<string, { readonly process: string; readonly at: number; answeredAt?: number }>();

  see(event: HistoryEvent): void {
    if (event.op === 'abort') this.#hangUps.set(event.call, { process: event.process, at: event.t });
    if (event.op !== 'acquire' || event.phase === 'invoke') return;
    const hangUp = this.#hangUps.get(event.call);
    if (hangUp) hangUp.answeredAt ??= event.t;
  }

  /** Who is never answered at all breaks the rule of waiting. */
  violations(spells: LateSpells): Violation[] {
    return [...this.#hangUps].flatMap(([call, { process, at, answeredAt }]): Violation[] => {
      if (answeredAt === undefined) return [];
      const late = answeredAt - at - ANSWER_MS - UNNOTED_MS - spells.within(process, at, answeredAt);
      if (late <= 0) return [];
      return [{ rule: 'waiting', what: `${call} hung up, and was answered ${late.toFixed()} ms too late` }];
    });
  }
}
