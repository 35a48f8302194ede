import { Controller, Get, Param } from '@nestjs/common';
import type { Rates } from './bank.client.js';
import { RatesService } from './rates.service.js';

@Controller()
export class RatesController {
  constructor(private readonly service: RatesService) {}

  @Get('rates/:currency')
  async rates(@Param('currency') currency: string): Promise<Rates> {
    return await this.service.rates(currency);
  }
}
