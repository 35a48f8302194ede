import { Injectable, Logger } from '@nestjs/common';
import { Cron, CronExpression } from '@nestjs/schedule';
import { currentLease, Locked } from 'nestjs-locked';
import { OrdersService } from './orders.service.js';

@Injectable()
export class PendingOrdersJob {
  private readonly logger = new Logger(PendingOrdersJob.name);

  constructor(private readonly orders: OrdersService) {}

  /** Finishes the interrupted orders that no buyer has retried. Each minute, one of the instances runs it. */
  @Cron(CronExpression.EVERY_MINUTE)
  @Locked('pending-orders', { once: 'tick' })
  async finish(): Promise<void> {
    for (const order of await this.orders.findPending()) {
      // Stop at shutdown.
      if (currentLease().signal.aborted) return;
      try {
        await this.orders.place(order);
      } catch (error) {
        this.logger.error(`Could not finish order ${order.requestId}. ${String(error)}`);
      }
    }
  }
}
