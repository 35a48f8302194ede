import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { ShopModule } from '../shop/shop.module.js';
import { Report } from './report.entity.js';
import { ReportsService } from './reports.service.js';

@Module({
  imports: [ShopModule, TypeOrmModule.forFeature([Report])],
  providers: [ReportsService],
  exports: [ReportsService],
})
export class ReportsModule {}
