import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { ShopModule } from '../shop/shop.module.js';
import { Account } from './account.entity.js';
import { AccountsService } from './accounts.service.js';
import { TransfersService } from './transfers.service.js';
import { UnlockedTransfersService } from './unlocked-transfers.service.js';

@Module({
  imports: [ShopModule, TypeOrmModule.forFeature([Account])],
  providers: [AccountsService, TransfersService, UnlockedTransfersService],
})
export class AccountsModule {}
