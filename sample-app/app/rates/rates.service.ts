import { Injectable } from '@nestjs/common';
import { LockService } from 'nestjs-locked';
import { BankClient, type Rates } from './bank.client.js';
import { SharedCache } from './shared.cache.js';

@Injectable()
export class RatesService {
  constructor(
    private readonly cache: SharedCache,
    private readonly locks: LockService,
    private readonly bank: BankClient,
  ) {}

  /**
   * When the rates are 5 s old, one instance asks the bank for new ones. Until they are there, callers get the old ones, which are never
   * older than 35 s.
   */
  async rates(currency: string): Promise<Rates> {
    return await this.locks.refresh(this.cache, `rates:${currency}`, { fresh: '5s', stale: '30s' }, () =>
      this.bank.rates(currency),
    );
  }
}
