import { HttpException, HttpStatus, Injectable } from '@nestjs/common';
import { ConfigService } from '@nestjs/config';
import type { Environment } from '../shop/environment.js';

export interface Quote {
  readonly parcel: string;
  readonly price: number;
}

/** One that does not answer would keep a permit from all others. */
const TIMEOUT_MS = 10_000;

/** The API of the partner, as it is: it refuses what goes beyond its limit. */
@Injectable()
export class PartnerClient {
  constructor(private readonly config: ConfigService<Environment, true>) {}

  async quote(account: string, parcel: string): Promise<Quote> {
    const query = new URLSearchParams({ account, parcel }).toString();
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const answer = await fetch(`${this.config.get<string>('PARTNER_URL')}/?${query}`, { signal });
    if (answer.status === 429) throw new HttpException('The partner is busy.', HttpStatus.TOO_MANY_REQUESTS);
    if (!answer.ok) throw new HttpException('The partner gives no quote.', HttpStatus.BAD_GATEWAY);
    return (await answer.json()) as Quote;
  }
}
