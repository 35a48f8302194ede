import { Module } from '@nestjs/common';
import { LocksModule } from '../../harness/locks.module.js';
import { PartnerClient } from './partner.client.js';
import { QuotesController } from './quotes.controller.js';
import { QuotesService } from './quotes.service.js';

@Module({
  imports: [LocksModule],
  controllers: [QuotesController],
  providers: [PartnerClient, QuotesService],
  exports: [PartnerClient],
})
export class QuotesModule {}
