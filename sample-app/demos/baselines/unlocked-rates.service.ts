import { Injectable } from '@nestjs/common';
import { BankClient, type Rates } from '../../app/rates/bank.client.js';
import { SharedCache } from '../../app/rates/shared.cache.js';

/** What is often written: whoever does not find the rates asks the bank. When they expire, all callers of that moment do. */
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
