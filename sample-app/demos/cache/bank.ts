import { EventEmitter, once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { setTimeout } from 'node:timers/promises';
import type { Rates } from './service/bank.client.js';
import { FakeServer } from '../harness/fake-server.js';

/** The bank's response time. */
const RESPONSE_DELAY_MS = 300;

const RATES: Rates = { USD: 1.08, JPY: 163.2 };

/** A fake exchange rate API that counts its requests. */
export class Bank extends FakeServer {
  requestCount = 0;
  #responseCount = 0;
  readonly #events = new EventEmitter();

  /** Waits until the bank has sent more than `count` responses, or until the timeout. */
  async waitForMoreResponses(count: number, timeoutMs: number): Promise<void> {
    const signal = AbortSignal.timeout(timeoutMs);

    try {
      while (this.#responseCount <= count) await once(this.#events, 'response', { signal });
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  protected async handle(_path: string, response: ServerResponse): Promise<void> {
    this.requestCount++;
    await setTimeout(RESPONSE_DELAY_MS);
    response.end(JSON.stringify(RATES));
    this.#responseCount++;
    this.#events.emit('response');
  }
}
