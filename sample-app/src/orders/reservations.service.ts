import { Injectable } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { Locked } from 'nestjs-locked';
import { DataSource, In, Repository } from 'typeorm';
import { StockService } from '../stock/stock.service.js';
import { Order } from './order.entity.js';
import type { Outcome, PlaceOrderDto } from './place-order.dto.js';

/** A new pending order, the stored order of a repeated request, or the reason for a rejection. */
export type Reservation = Order | Outcome;

type Request = Pick<PlaceOrderDto, 'requestId' | 'buyer'>;

@Injectable()
export class ReservationsService {
  constructor(
    @InjectRepository(Order) private readonly orders: Repository<Order>,
    private readonly stock: StockService,
    private readonly dataSource: DataSource,
  ) {}

  /**
   * Reserves one item of `sku` for each request, in order. Calls that wait for the same SKU share one transaction.
   * `maxHold` frees the SKU if that transaction hangs, as it does when the database's primary vanishes.
   *
   * @throws UnknownSkuError
   */
  @Locked('sku:<sku>', { transaction: true, batch: 100, maxHold: '30s' })
  async reserve(sku: string, requests: readonly Request[]): Promise<Reservation[]> {
    const known = await this.orders.findBy([
      { requestId: In(requests.map(({ requestId }) => requestId)) },
      { sku, buyer: In(requests.map(({ buyer }) => buyer)) },
    ]);
    const created: Order[] = [];
    const results: Reservation[] = [];
    let remaining: number | undefined;

    for (const { requestId, buyer } of requests) {
      const answer = this.checkEarlierOrders(sku, { requestId, buyer }, known);

      if (answer) {
        results.push(answer);
        continue;
      }

      remaining ??= await this.stock.count(sku);

      if (created.length >= remaining) {
        results.push('sold out');
        continue;
      }

      const order: Order = { requestId, buyer, sku, status: 'pending', placedAt: Date.now() };
      // A duplicate later in this batch must find the order, as if it were already stored.
      known.push(order);
      created.push(order);
      results.push(order);
    }

    if (created.length > 0) {
      // This call joins the transaction, so the stock and the orders commit together.
      await this.stock.take(sku, created.length);
      await this.orders.insert(created);
    }

    return results;
  }

  /** Returns the answer to a repeated request or to a buyer's second order, and `undefined` for a new order. */
  private checkEarlierOrders(sku: string, { requestId, buyer }: Request, known: Order[]): Reservation | undefined {
    const repeated = known.find((order) => this.isSameId(order.requestId, requestId));
    if (repeated) return repeated.buyer === buyer && repeated.sku === sku ? repeated : 'request ID in use';

    const hasItem = (order: Order) => order.sku === sku && order.status !== 'declined';
    return known.some((order) => this.isSameId(order.buyer, buyer) && hasItem(order)) ? 'one per buyer' : undefined;
  }

  /** Compares as the database does. The default collations of MySQL and MariaDB ignore case. */
  private isSameId(a: string, b: string): boolean {
    const { type } = this.dataSource.options;
    return type === 'mysql' || type === 'mariadb' ? a.toLowerCase() === b.toLowerCase() : a === b;
  }
}
