import { Controller, Get, Param } from '@nestjs/common';
import { PartnerClient, type Quote } from '../service/partner.client.js';

/** Bypasses the semaphore, so requests exceed the partner's concurrency limit. */
@Controller('unlocked')
export class UnlockedQuotesController {
  constructor(private readonly partner: PartnerClient) {}

  @Get('quotes/:account/:parcel')
  async quote(@Param('account') account: string, @Param('parcel') parcel: string): Promise<Quote> {
    return await this.partner.quote(account, parcel);
  }
}
