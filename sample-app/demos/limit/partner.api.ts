import type { ServerResponse } from 'node:http';
import { setTimeout } from 'node:timers/promises';
import type { Quote } from './service/partner.client.js';
import { FakeServer } from '../harness/fake-server.js';

/** The maximum number of concurrent requests per account. */
export const LIMIT = 5;
const RESPONSE_DELAY_MS = 100;

/** A fake quote API with a concurrency limit. Serves `GET /?account=…&parcel=…`. */
export class PartnerApi extends FakeServer {
  served = 0;
  /** Requests that exceeded the limit and received status 429. */
  refused = 0;
  /** The highest number of concurrent requests served for one account. */
  peakConcurrency = 0;
  private readonly inFlight = new Map<string, number>();

  resetCounters(): void {
    this.served = 0;
    this.refused = 0;
    this.peakConcurrency = 0;
  }

  protected async handle(path: string, response: ServerResponse): Promise<void> {
    const { searchParams } = new URL(path, 'http://partner');
    const [account = '', parcel = ''] = ['account', 'parcel'].map((name) => searchParams.get(name) ?? '');
    const inFlight = this.inFlight.get(account) ?? 0;

    if (inFlight === LIMIT) {
      this.refused++;
      response.writeHead(429).end();
      return;
    }

    this.inFlight.set(account, inFlight + 1);
    this.peakConcurrency = Math.max(this.peakConcurrency, inFlight + 1);
    await setTimeout(RESPONSE_DELAY_MS);
    this.inFlight.set(account, (this.inFlight.get(account) ?? 0) - 1);
    this.served++;
    const quote: Quote = { parcel, price: 5 };
    response.end(JSON.stringify(quote));
  }
}
