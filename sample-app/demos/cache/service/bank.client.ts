import { BadGatewayException, Injectable } from '@nestjs/common';
import { ConfigService } from '@nestjs/config';
import type { Environment } from '../../harness/environment.js';

/** The exchange rates of one currency, keyed by the code of the target currency. */
export type Rates = Readonly<Record<string, number>>;

const TIMEOUT_MS = 10_000;

/** Fetches exchange rates from the bank's slow API. */
@Injectable()
export class BankClient {
  constructor(private readonly config: ConfigService<Environment, true>) {}

  async rates(currency: string): Promise<Rates> {
    const query = new URLSearchParams({ currency }).toString();
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const response = await fetch(`${this.config.get<string>('PARTNER_URL')}/?${query}`, { signal });
    if (!response.ok) throw new BadGatewayException('The bank returned an error.');
    return (await response.json()) as Rates;
  }
}
