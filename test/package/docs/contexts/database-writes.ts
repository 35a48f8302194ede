import { ConflictException } from '@nestjs/common';
import { afterCommit, Locked } from 'nestjs-locked';
import type { Repository } from 'typeorm';
import type { Item } from './home.js';

export * from './home.js';

/** A shorter form of the quick start's service. */
export class ShopService {
  constructor(private readonly items: Repository<Item>) {}

  @Locked('item:<id>', { transaction: true })
  async sell(id: number): Promise<void> {
    const item = await this.items.findOneBy({ id });
    if (!item?.stock) throw new ConflictException('Sold out');
    await this.items.update({ id }, { stock: item.stock - 1 });
    afterCommit(() => console.log(`Sold item ${id}`));
  }
}
