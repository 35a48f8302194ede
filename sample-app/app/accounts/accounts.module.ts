import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { ShopModule } from '../shop/shop.module.js';
import { Account } from './account.entity.js';
import { AccountsService } from './accounts.service.js';
import { TransfersService } from './transfers.service.js';

@Module({
  imports: [ShopModule, TypeOrmModule.forFeature([Account])],
  providers: [AccountsService, TransfersService],
})
export class AccountsModule {}
