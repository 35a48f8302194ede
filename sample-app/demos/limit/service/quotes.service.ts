import { Injectable } from '@nestjs/common';
import { Locked } from 'nestjs-locked';
import { PartnerClient, type Quote } from './partner.client.js';

@Injectable()
export class QuotesService {
  constructor(private readonly partner: PartnerClient) {}

  /** The partner allows five concurrent requests per account. A semaphore enforces that limit across all processes. */
  @Locked('partner:<account>', { permits: 5 })
  async quote(account: string, parcel: string): Promise<Quote> {
    return await this.partner.quote(account, parcel);
  }
}
