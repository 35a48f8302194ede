import { BadGatewayException, Injectable } from '@nestjs/common';
import { ConfigService } from '@nestjs/config';
import type { Environment } from '../shop/environment.js';

/** What one unit of a currency costs in others, by their names. */
export type Rates = Readonly<Record<string, number>>;

const TIMEOUT_MS = 10_000;

/** Asks the bank, which is slow. */
@Injectable()
export class BankClient {
  constructor(private readonly config: ConfigService<Environment, true>) {}

  async rates(currency: string): Promise<Rates> {
    const query = new URLSearchParams({ currency }).toString();
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const answer = await fetch(`${this.config.get<string>('PARTNER_URL')}/?${query}`, { signal });
    if (!answer.ok) throw new BadGatewayException('The bank gives no rates.');
    return (await answer.json()) as Rates;
  }
}
