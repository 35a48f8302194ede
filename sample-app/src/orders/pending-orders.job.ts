import { Injectable, Logger, type OnModuleDestroy } from '@nestjs/common';
import { Cron, CronExpression } from '@nestjs/schedule';
import { currentLease, Locked } from 'nestjs-locked';
import { withTimeout } from '../with-timeout.js';
import type { Order } from './order.entity.js';
import { OrdersService } from './orders.service.js';

/** A younger order is probably still being paid. */
const MIN_AGE_MS = 60_000;
const CONCURRENT_PAYMENTS = 20;
/** After this time, the job leaves a payment running, so that one that hangs cannot block the next tick. */
const PAYMENT_TIMEOUT_MS = 30_000;

@Injectable()
export class PendingOrdersJob implements OnModuleDestroy {
  private readonly logger = new Logger(PendingOrdersJob.name);
  private isStopping = false;

  constructor(private readonly orders: OrdersService) {}

  onModuleDestroy(): void {
    this.isStopping = true;
  }

  /** Finishes the interrupted orders that no buyer has retried. Each minute, one of the workers runs it. */
  @Cron(CronExpression.EVERY_MINUTE)
  @Locked('pending-orders', { once: 'tick' })
  async finish(): Promise<void> {
    const pending = await this.orders.findPending(Date.now() - MIN_AGE_MS);
    // The loops share one iterator, so each order goes to the first loop that is free.
    const queue = pending.values();
    await Promise.all(Array.from({ length: CONCURRENT_PAYMENTS }, () => this.payEach(queue)));
  }

  private async payEach(queue: Iterable<Order>): Promise<void> {
    for (const order of queue) {
      // The next tick finishes the remaining orders.
      if (this.isStopping || currentLease().signal.aborted) return;

      try {
        await withTimeout(this.orders.pay(order), PAYMENT_TIMEOUT_MS);
      } catch (error) {
        this.logger.error(`Could not finish order ${order.requestId}. ${String(error)}`);
      }
    }
  }
}
