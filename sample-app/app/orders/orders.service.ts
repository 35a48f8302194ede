import { Injectable } from '@nestjs/common';
import { findCurrentLease, type Lease } from 'nestjs-locked';
import { fencedTransaction, plainTransaction } from 'nestjs-locked/typeorm';
import { DataSource, type EntityManager } from 'typeorm';
import { Order } from './order.entity.js';
import { PaymentsService } from './payments.service.js';
import type { Outcome, PlaceOrder } from './place-order.message.js';
import { Stock } from './stock.entity.js';

@Injectable()
export class OrdersService {
  constructor(
    private readonly payments: PaymentsService,
    private readonly dataSource: DataSource,
  ) {}

  /**
   * Checks the stock, charges the buyer and saves the order.
   *
   * Other processes can run between the read and the write. The caller must therefore acquire the lock before the read
   * and hold it until after the commit: the lock goes outside, and the transactions go inside.
   *
   * @param lease the lease whose fencing token both transactions check. If this process pauses and a newer holder
   * starts selling, the write is rejected. The read is fenced too: it records the token, so that an older holder cannot
   * change the stock after the read.
   */
  async place(order: PlaceOrder, lease?: Lease): Promise<Outcome> {
    const { existing, remaining } = lease
      ? await fencedTransaction(this.dataSource, lease, (manager) => this.read(manager, order))
      : await this.read(this.dataSource.manager, order);
    // The gateway retries a request if the reply was lost. A retry of a successful order must succeed again.
    if (existing) return isRetry(existing, order) ? 'sold' : 'one per buyer';
    if (remaining < 1) return 'sold out';

    // If this process dies before it saves the order, the charge has no order. A real shop must refund such charges.
    await this.payments.charge(order.requestId);

    // The lock may have been lost during the payment. If so, this throws before anything is written.
    findCurrentLease()?.assertHeld();
    const write = (manager: EntityManager): Promise<void> => this.write(manager, order, remaining - 1);
    await (lease ? fencedTransaction(this.dataSource, lease, write) : plainTransaction(this.dataSource, write));
    return 'sold';
  }

  private async read(manager: EntityManager, { requestId, buyer, sku }: PlaceOrder) {
    const existing = await manager.findOneBy(Order, [{ requestId }, { sku, buyer }]);
    const { remaining } = await manager.findOneByOrFail(Stock, { sku });
    return { existing, remaining };
  }

  private async write(manager: EntityManager, order: PlaceOrder, remaining: number): Promise<void> {
    await manager.insert(Order, { ...order });
    await manager.update(Stock, { sku: order.sku }, { remaining });
  }
}

/** Compares all fields, because the client chooses the request ID and may reuse it for a different order. */
function isRetry(existing: Order, { requestId, buyer, sku }: PlaceOrder): boolean {
  return existing.requestId === requestId && existing.buyer === buyer && existing.sku === sku;
}
