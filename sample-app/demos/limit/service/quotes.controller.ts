import { Controller, Get, Param } from '@nestjs/common';
import type { Quote } from './partner.client.js';
import { QuotesService } from './quotes.service.js';

@Controller()
export class QuotesController {
  constructor(private readonly quotes: QuotesService) {}

  @Get('quotes/:account/:parcel')
  async quote(@Param('account') account: string, @Param('parcel') parcel: string): Promise<Quote> {
    return await this.quotes.quote(account, parcel);
  }
}
