import { Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { InjectRepository, TypeOrmModule } from '@nestjs/typeorm';
import { type HandOver, Locked, LockModule } from 'nestjs-locked';
import type { Repository } from 'typeorm';
import type { Urls } from '../fenced/sellers.js';
import { Item } from '../support/item.entity.js';
import { LOCK_OPTIONS, type OwnContestant } from './names.js';
import { getDataSourceOptions, Order, type Shop, storeSales } from './shop.js';

/** Starts a NestJS application, which runs until its process ends. */
export async function openLockedShop({ url, redisUrl }: Urls, name: OwnContestant): Promise<Shop> {
  // A process has an application for each contestant, so each data source has its contestant's name.
  const options: { readonly batch?: number; readonly handOver?: HandOver } = LOCK_OPTIONS[name];

  @Injectable()
  class ShopService {
    constructor(
      @InjectRepository(Item, name) readonly items: Repository<Item>,
      @InjectRepository(Order, name) readonly orders: Repository<Order>,
    ) {}

    @Locked('item:<id>', { transaction: name, wait: '60s', ...options })
    async sell(id: number, buyers: readonly string[]): Promise<number[]> {
      return await storeSales(this, await this.items.findOneByOrFail({ id }), buyers);
    }
  }

  @Module({
    imports: [
      TypeOrmModule.forRoot({ ...getDataSourceOptions(url), name }),
      TypeOrmModule.forFeature([Item, Order], name),
      LockModule.forRoot({ backend: redisUrl }),
    ],
    providers: [ShopService],
  })
  class AppModule {}

  const app = await NestFactory.createApplicationContext(AppModule, { logger: ['error', 'warn'] });
  const service = app.get(ShopService);
  return {
    sell: async (id, buyer) => (await service.sell(id, [buyer]))[0],
    read: (id) => service.items.findOneByOrFail({ id }),
  };
}
