import { OPERATION_TIMEOUT_MS } from 'nestjs-locked/core';
import type { HistoryEvent } from '../history/event.js';
import type { LateSpells } from './late-spells.js';
import type { Violation } from './rule.js';

/** What timers take, beyond the wait. */
const GRACE_MS = 100;
/** Who does not wait asks once, after the release of whoever of the same process came before: two calls to the store. */
const TRY_MS = 2 * OPERATION_TIMEOUT_MS;

interface Call {
  readonly call: string;
  readonly process: string;
  readonly from: number;
  readonly waitMs: number;
  until?: number;
}

/** (d) Every call that asks for a key ends: granted, refused or failed, within its wait. */
export class WaitingRule {
  readonly #calls = new Map<string, Call>();
  /** Processes that were asked to close, and did. Of the others, what they waited for ended with them. */
  readonly #closed = new Set<string>();

  see(event: HistoryEvent): void {
    if (event.op === 'process' && event.phase === 'closed') this.#closed.add(event.process);
    if (event.op !== 'acquire') return;
    const { call, process, t } = event;
    if (event.phase === 'invoke') this.#calls.set(call, { call, process, from: t, waitMs: event.waitMs });
    else Object.assign(this.#calls.get(call) ?? {}, { until: t });
  }

  violations(spells: LateSpells): Violation[] {
    return [...this.#calls.values()].flatMap(({ call, process, from, until, waitMs }): Violation[] => {
      if (until === undefined) {
        return this.#closed.has(process) ? [{ rule: 'waiting', what: `${call} was never answered` }] : [];
      }
      const late = until - from - (waitMs || TRY_MS) - GRACE_MS - spells.within(process, from, until);
      if (late <= 0) return [];
      return [{ rule: 'waiting', what: `${call} was answered ${late.toFixed()} ms after its wait and its grace` }];
    });
  }
}
