import { HttpException, HttpStatus, Injectable } from '@nestjs/common';
import { ConfigService } from '@nestjs/config';
import type { Environment } from '../../harness/environment.js';

export interface Quote {
  readonly parcel: string;
  readonly price: number;
}

/** Without a timeout, a request that hangs would hold its permit indefinitely. */
const TIMEOUT_MS = 10_000;

/** Calls the partner's API without locking. The partner responds with 429 to requests above its concurrency limit. */
@Injectable()
export class PartnerClient {
  constructor(private readonly config: ConfigService<Environment, true>) {}

  async quote(account: string, parcel: string): Promise<Quote> {
    const query = new URLSearchParams({ account, parcel }).toString();
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const response = await fetch(`${this.config.get<string>('PARTNER_URL')}/?${query}`, { signal });
    if (response.status === 429) throw new HttpException('The partner is busy.', HttpStatus.TOO_MANY_REQUESTS);
    if (!response.ok) throw new HttpException('The partner returned an error.', HttpStatus.BAD_GATEWAY);
    return (await response.json()) as Quote;
  }
}
