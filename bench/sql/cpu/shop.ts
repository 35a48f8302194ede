import { ConflictException, Injectable, Module, type ModuleMetadata, NotFoundException } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { InjectRepository, TypeOrmModule } from '@nestjs/typeorm';
import { DataSource, type Repository } from 'typeorm';
import { open as openSetNx } from '../../adapters/raw.js';
import { acquireOrThrow } from '../../support/adapter.js';
import { detectEngine } from '../drivers/database.js';
import type { Urls } from '../fenced/sellers.js';
import { Item } from '../support/item.entity.js';

export interface ShopOptions extends Urls {
  readonly lock: 'SET NX' | 'fenced';
}

export type Shop = Record<'sell' | 'read', (id: number) => Promise<unknown>>;

/** The body of `sell()` in docs/guides/database-writes.md, without its `afterCommit()`. */
async function sellItem(items: Repository<Item>, id: number): Promise<void> {
  const item = await items.findOneBy({ id });
  if (item?.id !== id) throw new NotFoundException();
  if (item.stock < 1) throw new ConflictException('Sold out');
  await items.update({ id }, { stock: item.stock - 1 });
}

/** Starts a NestJS application, which runs until its process ends. */
export async function openShop({ lock, url, redisUrl }: ShopOptions): Promise<Shop> {
  const { imports, ShopService } = lock === 'fenced' ? await defineFenced(redisUrl) : defineSetNx(redisUrl);
  const database = TypeOrmModule.forRoot({ type: detectEngine(url), url, entities: [Item] });

  @Module({ imports: [database, TypeOrmModule.forFeature([Item]), ...imports], providers: [ShopService] })
  class AppModule {}

  const app = await NestFactory.createApplicationContext(AppModule, { logger: ['error', 'warn'] });
  const [service, items] = [app.get(ShopService), app.get(DataSource).getRepository(Item)];
  return { sell: (id) => service.sell(id), read: (id) => items.findOneByOrFail({ id }) };
}

interface Definition {
  readonly imports: NonNullable<ModuleMetadata['imports']>;
  readonly ShopService: new (...args: never[]) => Pick<Shop, 'sell'>;
}

async function defineFenced(redisUrl: string): Promise<Definition> {
  // The baseline's process must not load the package.
  const { Locked, LockModule } = await import('nestjs-locked');

  @Injectable()
  class ShopService {
    constructor(@InjectRepository(Item) private readonly items: Repository<Item>) {}

    @Locked('item:<id>', { transaction: true })
    sell(id: number): Promise<void> {
      return sellItem(this.items, id);
    }
  }
  return { imports: [LockModule.forRoot({ backend: redisUrl })], ShopService };
}

function defineSetNx(redisUrl: string): Definition {
  const setNx = openSetNx({ url: redisUrl, leaseMs: 10_000, waitMs: 60_000, retryMs: 10 });

  @Injectable()
  class ShopService {
    constructor(private readonly dataSource: DataSource) {}

    async sell(id: number): Promise<void> {
      const release = await acquireOrThrow(setNx, `item:${String(id)}`);
      try {
        await this.dataSource.transaction((manager) => sellItem(manager.getRepository(Item), id));
      } finally {
        await release();
      }
    }
  }
  return { imports: [], ShopService };
}
