import { Injectable } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { Locked } from 'nestjs-locked';
import { currentTransaction } from 'nestjs-locked/typeorm';
import { Repository } from 'typeorm';
import { Order } from './order.entity.js';
import { Stock } from './stock.entity.js';

/** The sales figures of one SKU, read from the database. */
export interface SaleTotals {
  /** The number of orders. */
  readonly sold: number;
  /** The number of orders that exceed the limit of one per buyer. */
  readonly duplicates: number;
  /** The remaining stock. */
  readonly left: number;
}

@Injectable()
export class StockService {
  constructor(
    @InjectRepository(Order) private readonly orders: Repository<Order>,
    @InjectRepository(Stock) private readonly stock: Repository<Stock>,
  ) {}

  /**
   * Adds stock in a fenced transaction. Uses the same key as `OrdersController.place`, so no order for this SKU runs at
   * the same time.
   */
  @Locked('sku:<sku>', { wait: '5s', transaction: true })
  async restock(sku: string, items: number): Promise<void> {
    const manager = currentTransaction();
    const remaining = (await manager.findOneBy(Stock, { sku }))?.remaining ?? 0;
    await manager.upsert(Stock, { sku, remaining: remaining + items }, ['sku']);
  }

  async getTotals(sku: string): Promise<SaleTotals> {
    const { remaining } = await this.stock.findOneByOrFail({ sku });
    const counts = await this.orders
      .createQueryBuilder()
      .select('count(*)', 'sold')
      .addSelect('count(*) - count(DISTINCT buyer)', 'duplicates')
      .where({ sku })
      .getRawOne<{ sold: string; duplicates: string }>();
    return { sold: Number(counts?.sold), duplicates: Number(counts?.duplicates), left: remaining };
  }
}
