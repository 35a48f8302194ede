import { Controller, Get, Param } from '@nestjs/common';
import type { Rates } from '../service/bank.client.js';
import { UnlockedRatesService } from './unlocked-rates.service.js';

@Controller('unlocked')
export class UnlockedRatesController {
  constructor(private readonly service: UnlockedRatesService) {}

  @Get('rates/:currency')
  async rates(@Param('currency') currency: string): Promise<Rates> {
    return await this.service.rates(currency);
  }
}
