import { EventEmitter, once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { setTimeout } from 'node:timers/promises';
import type { Rates } from '../../app/rates/bank.client.js';
import { StandIn } from '../harness/stand-in.js';

/** How long the bank takes to answer. */
const WORK_MS = 300;

const RATES: Rates = { USD: 1.08, JPY: 163.2 };

/** The bank counts how often it is asked. */
export class Bank extends StandIn {
  asked = 0;
  #answered = 0;
  readonly #events = new EventEmitter();

  /** Waits until the bank has given more than `count` answers, but not longer than `mostMs`. */
  async untilAnsweredMoreThan(count: number, mostMs: number): Promise<void> {
    const signal = AbortSignal.timeout(mostMs);
    try {
      while (this.#answered <= count) await once(this.#events, 'answer', { signal });
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  protected async answer(_path: string, response: ServerResponse): Promise<void> {
    this.asked++;
    await setTimeout(WORK_MS);
    response.end(JSON.stringify(RATES));
    this.#answered++;
    this.#events.emit('answer');
  }
}
