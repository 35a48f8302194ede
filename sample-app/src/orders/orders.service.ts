import { Injectable } from '@nestjs/common';
import { EventEmitter2 } from '@nestjs/event-emitter';
import { InjectRepository } from '@nestjs/typeorm';
import { afterCommit, currentLease, Locked } from 'nestjs-locked';
import { Not, Repository } from 'typeorm';
import { StockService } from '../stock/stock.service.js';
import { Order } from './order.entity.js';
import { PaymentsService, RETRY_WINDOW_MS } from './payments.service.js';
import type { Outcome, PlaceOrderDto } from './place-order.dto.js';

/** The event that announces a paid `Order`. */
export const ORDER_SOLD = 'order.sold';

@Injectable()
export class OrdersService {
  constructor(
    @InjectRepository(Order) private readonly orders: Repository<Order>,
    private readonly stock: StockService,
    private readonly payments: PaymentsService,
    private readonly events: EventEmitter2,
  ) {}

  /**
   * Sells one item. The orders for a SKU run one at a time, across all instances.
   *
   * A rollback cannot undo a charge, so the payment lies between two transactions. If the call fails or the process
   * dies after the first one, the order stays pending. The buyer's retry or `PendingOrdersJob` then finishes it.
   */
  @Locked('sku:<request.sku>', { maxHold: '30s' })
  async place(request: PlaceOrderDto): Promise<Outcome> {
    const order = await this.reserve(request);
    if (typeof order === 'string') return order;

    if (order.status === 'pending') {
      if (Date.now() - order.placedAt > RETRY_WINDOW_MS)
        throw new Error(`Order ${order.requestId} is too old to charge again. Look up its payment at the provider.`);
      order.status = await this.payments.charge(order.buyer, order.requestId, currentLease().signal);
      await this.settle(order);
    }
    return order.status === 'paid' ? 'sold' : 'payment declined';
  }

  findPending(): Promise<Order[]> {
    return this.orders.findBy({ status: 'pending' });
  }

  /** Returns a new pending order, the stored order of a repeated request, or the reason for a rejection. */
  @Locked('sku:<request.sku>', { transaction: true })
  private async reserve(request: PlaceOrderDto): Promise<Order | Outcome> {
    const { requestId, buyer, sku } = request;
    const stored = await this.orders.findOneBy({ requestId });
    if (stored) return stored.buyer === buyer && stored.sku === sku ? stored : 'request ID in use';
    if (await this.orders.existsBy({ sku, buyer, status: Not('declined') })) return 'one per buyer';

    // This call joins the transaction, so the stock and the order commit together.
    if (!(await this.stock.take(sku))) return 'sold out';
    const order: Order = { requestId, buyer, sku, status: 'pending', placedAt: Date.now() };
    await this.orders.insert(order);
    return order;
  }

  /** Stores the outcome of the payment. If the lock was lost in the meantime, it throws and writes nothing. */
  @Locked('sku:<order.sku>', { transaction: true })
  private async settle(order: Order): Promise<void> {
    await this.orders.update({ requestId: order.requestId }, { status: order.status });
    if (order.status === 'paid') afterCommit(() => this.events.emit(ORDER_SOLD, order));
    else await this.stock.putBack(order.sku);
  }
}
