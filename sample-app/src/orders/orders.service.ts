import { Injectable } from '@nestjs/common';
import { EventEmitter2 } from '@nestjs/event-emitter';
import { InjectRepository } from '@nestjs/typeorm';
import { afterCommit, currentLease, Locked } from 'nestjs-locked';
import { LessThan, Repository } from 'typeorm';
import { StockService } from '../stock/stock.service.js';
import { Order } from './order.entity.js';
import { type PaymentStatus, PaymentsService, RETRY_WINDOW_MS } from './payments.service.js';
import type { Outcome, PlaceOrderDto } from './place-order.dto.js';
import { ReservationsService } from './reservations.service.js';

/** The event that announces a paid order, with its `requestId`, `buyer` and `sku`. */
export const ORDER_SOLD = 'order.sold';

@Injectable()
export class OrdersService {
  constructor(
    @InjectRepository(Order) private readonly orders: Repository<Order>,
    private readonly reservations: ReservationsService,
    private readonly stock: StockService,
    private readonly payments: PaymentsService,
    private readonly events: EventEmitter2,
  ) {}

  /**
   * Sells one item. Only the reservation locks the SKU, so buyers pay at the same time.
   *
   * A rollback cannot undo a charge, so the payment lies between two transactions. If the call fails or the process
   * dies after the first one, the order stays pending. The buyer's retry or `PendingOrdersJob` then finishes it.
   */
  async place(request: PlaceOrderDto): Promise<Outcome> {
    const [reservation] = await this.reservations.reserve(request.sku, [request]);
    if (!reservation) throw new Error('reserve() returned no result.');
    if (typeof reservation === 'string') return reservation;
    return (await this.pay(reservation)) === 'paid' ? 'sold' : 'payment declined';
  }

  /**
   * Charges the buyer, unless the order is already settled.
   *
   * It takes the stored order and not the request. On MySQL, a retry may spell its ID in another case, which would be
   * another lock and another idempotency key.
   */
  @Locked('order:<order.requestId>', { maxHold: '30s' })
  async pay(order: Order): Promise<PaymentStatus> {
    const { requestId, buyer, placedAt } = order;
    // A duplicate may have paid while this call waited for the lock.
    const { status } = await this.orders.findOneByOrFail({ requestId });
    if (status !== 'pending') return status;

    if (Date.now() - placedAt > RETRY_WINDOW_MS) {
      throw new Error(`Order ${requestId} is too old to charge again. Look up its payment at the provider.`);
    }

    const outcome = await this.payments.charge(buyer, requestId, currentLease().signal);
    await (outcome === 'paid' ? this.confirm(order) : this.cancel(order));
    return outcome;
  }

  find(requestId: string): Promise<Order | null> {
    return this.orders.findOneBy({ requestId });
  }

  /** @param placedBefore in ms since the Unix epoch */
  findPending(placedBefore: number): Promise<Order[]> {
    return this.orders.findBy({ status: 'pending', placedAt: LessThan(placedBefore) });
  }

  @Locked('order:<order.requestId>', { transaction: true, maxHold: '30s' })
  private async confirm(order: Order): Promise<void> {
    const { requestId, buyer, sku } = order;
    if (await this.settle(order, 'paid')) afterCommit(() => this.events.emit(ORDER_SOLD, { requestId, buyer, sku }));
  }

  @Locked(['order:<order.requestId>', 'sku:<order.sku>'], { transaction: true, maxHold: '30s' })
  private async cancel(order: Order): Promise<void> {
    if (await this.settle(order, 'declined')) await this.stock.putBack(order.sku);
  }

  /**
   * Stores the outcome, and returns `false` if the order is no longer pending. The read in `pay()` cannot decide that:
   * it is outside the transaction, so a stalled holder may have committed since.
   */
  private async settle({ requestId }: Order, status: PaymentStatus): Promise<boolean> {
    const { affected } = await this.orders.update({ requestId, status: 'pending' }, { status });
    return affected === 1;
  }
}
