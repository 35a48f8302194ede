import type { ServerResponse } from 'node:http';
import { setTimeout } from 'node:timers/promises';
import type { Quote } from '../../app/quotes/partner.client.js';
import { StandIn } from '../harness/stand-in.js';

/** How many requests of one account it answers at once. */
export const LIMIT = 5;
const WORK_MS = 100;

/** `GET /?account=…&parcel=…` */
export class PartnerApi extends StandIn {
  answered = 0;
  /** Requests that went beyond the limit, and got the status 429. */
  refused = 0;
  /** How many of one account it has answered at once, at most. */
  answeredAtOnce = 0;
  private readonly atWork = new Map<string, number>();

  countAnew(): void {
    this.answered = 0;
    this.refused = 0;
    this.answeredAtOnce = 0;
  }

  protected async answer(path: string, response: ServerResponse): Promise<void> {
    const { searchParams } = new URL(path, 'http://partner');
    const [account = '', parcel = ''] = ['account', 'parcel'].map((name) => searchParams.get(name) ?? '');
    const atWork = this.atWork.get(account) ?? 0;
    if (atWork === LIMIT) {
      this.refused++;
      response.writeHead(429).end();
      return;
    }
    this.atWork.set(account, atWork + 1);
    this.answeredAtOnce = Math.max(this.answeredAtOnce, atWork + 1);
    await setTimeout(WORK_MS);
    this.atWork.set(account, (this.atWork.get(account) ?? 0) - 1);
    this.answered++;
    const quote: Quote = { parcel, price: 5 };
    response.end(JSON.stringify(quote));
  }
}
