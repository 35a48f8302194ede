import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { StorageModule } from '../../harness/storage.module.js';
import { Account } from './account.entity.js';
import { AccountsService } from './accounts.service.js';
import { TransfersService } from './transfers.service.js';

@Module({
  imports: [StorageModule, TypeOrmModule.forFeature([Account])],
  providers: [AccountsService, TransfersService],
})
export class AccountsModule {}
