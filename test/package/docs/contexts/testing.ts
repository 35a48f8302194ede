import { ConflictException } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { Locked } from 'nestjs-locked';
import { Column, Entity, PrimaryColumn, type Repository } from 'typeorm';
import { jest as jestObject } from '@jest/globals';

export * from './any.js';

/** A global in CommonJS projects. */
export const jest = jestObject;

@Entity()
export class Item {
  @PrimaryColumn('integer') id!: number;
  @Column('integer') stock!: number;
}

/** Stands in for the service of the quick start. */
export class ShopService {
  @InjectRepository(Item) private readonly items!: Repository<Item>;

  @Locked('item:<id>', { transaction: true })
  async sell(id: number): Promise<void> {
    const item = await this.items.findOneBy({ id });
    if (!item?.stock) throw new ConflictException('Sold out');
    await this.items.update({ id }, { stock: item.stock - 1 });
  }
}
