import { Controller, Get, Param } from '@nestjs/common';
import { PartnerClient, type Quote } from './partner.client.js';
import { QuotesService } from './quotes.service.js';

@Controller()
export class QuotesController {
  constructor(
    private readonly quotes: QuotesService,
    private readonly partner: PartnerClient,
  ) {}

  @Get('quotes/:account/:parcel')
  async quote(@Param('account') account: string, @Param('parcel') parcel: string): Promise<Quote> {
    return await this.quotes.quote(account, parcel);
  }

  @Get('unlocked/quotes/:account/:parcel')
  async quoteUnlocked(@Param('account') account: string, @Param('parcel') parcel: string): Promise<Quote> {
    return await this.partner.quote(account, parcel);
  }
}
