import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { StorageModule } from '../../harness/storage.module.js';
import { BankClient } from './bank.client.js';
import { CachedValue } from './cached-value.entity.js';
import { RatesController } from './rates.controller.js';
import { RatesService } from './rates.service.js';
import { SharedCache } from './shared.cache.js';

@Module({
  imports: [StorageModule, TypeOrmModule.forFeature([CachedValue])],
  controllers: [RatesController],
  providers: [BankClient, SharedCache, RatesService],
  exports: [BankClient, SharedCache],
})
export class RatesModule {}
