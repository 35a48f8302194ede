import { Injectable } from '@nestjs/common';
import { Locked } from 'nestjs-locked';
import { EntityManager } from 'typeorm';
import { Order } from '../../src/orders/order.entity.js';
import { OrdersService } from '../../src/orders/orders.service.js';
import { Stock } from '../../src/stock/stock.entity.js';

/** The sales figures of one SKU, read from the database. */
export interface SaleTotals {
  /** The number of paid orders. */
  readonly sold: number;
  /** The number of orders that exceed the limit of one per buyer. */
  readonly duplicates: number;
  /** The remaining stock. */
  readonly left: number;
}

/** Prepares a sale for the demo runner, and reads its result. */
@Injectable()
export class SaleAdmin {
  constructor(
    private readonly manager: EntityManager,
    private readonly orders: OrdersService,
  ) {}

  @Locked('sku:<sku>', { transaction: true })
  async createStock(sku: string, remaining: number): Promise<void> {
    await this.manager.insert(Stock, { sku, remaining });
  }

  /** Finishes the orders that a fault has interrupted, as `PendingOrdersJob` would within a minute. */
  async finishPending(sku: string): Promise<void> {
    for (const order of await this.orders.findPending()) if (order.sku === sku) await this.orders.place(order);
  }

  async getTotals(sku: string): Promise<SaleTotals> {
    const { remaining } = await this.manager.findOneByOrFail(Stock, { sku });
    const counts = await this.manager
      .createQueryBuilder(Order, 'sale')
      .select('count(*)', 'sold')
      .addSelect('count(*) - count(DISTINCT buyer)', 'duplicates')
      .where({ sku, status: 'paid' })
      .getRawOne<{ sold: string; duplicates: string }>();
    return { sold: Number(counts?.sold), duplicates: Number(counts?.duplicates), left: remaining };
  }
}
