import { Controller, Get, Param } from '@nestjs/common';
import type { Rates } from './bank.client.js';
import { RatesService } from './rates.service.js';
import { UnlockedRatesService } from './unlocked-rates.service.js';

@Controller()
export class RatesController {
  constructor(
    private readonly service: RatesService,
    private readonly unlocked: UnlockedRatesService,
  ) {}

  @Get('rates/:currency')
  async rates(@Param('currency') currency: string): Promise<Rates> {
    return await this.service.rates(currency);
  }

  @Get('unlocked/rates/:currency')
  async ratesUnlocked(@Param('currency') currency: string): Promise<Rates> {
    return await this.unlocked.rates(currency);
  }
}
