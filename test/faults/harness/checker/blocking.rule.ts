import type { HistoryEvent } from '../history/event.js';
import type { LateSpells } from './late-spells.js';
import type { Violation } from './rule.js';

/** Of work at a stretch: always, and now and then. What a host takes from a virtual machine may count as work, too. */
const LONGEST_MS = 50;
const LONGEST_ONCE_MS = 150;
const TIMES = 4;
/** Of standing still although a processor was free: V8's helpers, or a disk, may keep it that long on a busy machine. */
const LONGEST_IDLE_MS = 1_000;
const FREE = 0.1;

/** (g) Nobody's event loop stands still, by work or by waiting for something, once modules are loaded. */
export class BlockingRule {
  readonly #startedAt = new Map<string, number>();
  readonly #late: (HistoryEvent & { readonly op: 'late' })[] = [];

  see(event: HistoryEvent): void {
    if (event.op === 'process' && event.phase === 'started') this.#startedAt.set(event.process, event.t);
    if (event.op === 'late' && event.t - event.ms >= (this.#startedAt.get(event.process) ?? Infinity)) {
      this.#late.push(event);
    }
  }

  violations(spells: LateSpells): Violation[] {
    let times = 0;
    return this.#late.flatMap(({ process, t, ms, ranMs = 0, queuedMs = ms }): Violation[] => {
      const awayMs = spells.away(t - ms, t);
      const atWorkMs = ranMs - awayMs;
      const idleMs = ms - ranMs - queuedMs - awayMs;
      const isBusy = atWorkMs > LONGEST_MS && (++times > TIMES || atWorkMs > LONGEST_ONCE_MS);
      const isIdle = idleMs > LONGEST_IDLE_MS && queuedMs < FREE * idleMs;
      return [
        ...(isBusy ? [`${process} was at work for ${atWorkMs.toFixed()} ms without turning its event loop`] : []),
        ...(isIdle ? [`${process} stood still for ${idleMs.toFixed()} ms`] : []),
      ].map((what) => ({ rule: 'blocking', what }));
    });
  }
}
