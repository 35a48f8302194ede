import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { StorageModule } from '../../harness/storage.module.js';
import { CatalogController } from './catalog.controller.js';
import { CatalogService } from './catalog.service.js';
import { Product } from './product.entity.js';
import { ProductsService } from './products.service.js';

@Module({
  imports: [StorageModule, TypeOrmModule.forFeature([Product])],
  controllers: [CatalogController],
  providers: [ProductsService, CatalogService],
  exports: [ProductsService],
})
export class CatalogModule {}
