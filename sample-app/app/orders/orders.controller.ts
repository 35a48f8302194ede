import { Controller } from '@nestjs/common';
import { MessagePattern, Payload } from '@nestjs/microservices';
import { currentLease, Locked } from 'nestjs-locked';
import { OrdersService } from './orders.service.js';
import { type Outcome, PLACE_ORDER, type PlaceOrder } from './place-order.message.js';

@Controller()
export class OrdersController {
  constructor(private readonly orders: OrdersService) {}

  /** Processes one order at a time for each SKU, across all workers. */
  @MessagePattern(PLACE_ORDER)
  @Locked('sku:<order.sku>')
  place(@Payload() order: PlaceOrder): Promise<Outcome> {
    return this.orders.place(order, currentLease());
  }
}
