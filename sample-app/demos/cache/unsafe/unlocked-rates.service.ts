import { Injectable } from '@nestjs/common';
import { BankClient, type Rates } from '../service/bank.client.js';
import { SharedCache } from '../service/shared.cache.js';

/** Plain cache-aside: every cache miss calls the bank. When the rates expire, this causes a cache stampede. */
@Injectable()
export class UnlockedRatesService {
  constructor(
    private readonly cache: SharedCache,
    private readonly bank: BankClient,
  ) {}

  async rates(currency: string): Promise<Rates> {
    const key = `rates:${currency}`;
    const cached = await this.cache.get<Rates>(key);
    if (cached) return cached;
    const rates = await this.bank.rates(currency);
    await this.cache.set(key, rates, 5_000);
    return rates;
  }
}
