import { Controller } from '@nestjs/common';
import { MessagePattern, Payload } from '@nestjs/microservices';
import { Locked } from 'nestjs-locked';
import { OrdersService } from '../../app/orders/orders.service.js';
import type { Outcome, PlaceOrder } from '../../app/orders/place-order.message.js';
import { PLACE_UNGUARDED, PLACE_UNLOCKED } from './sale-mode.js';

@Controller()
export class UnsafeOrdersController {
  constructor(private readonly orders: OrdersService) {}

  /** Locks without fencing: a worker that pauses for longer than its lease overwrites newer stock. */
  @MessagePattern(PLACE_UNGUARDED)
  @Locked('sku:<order.sku>')
  placeUnguarded(@Payload() order: PlaceOrder): Promise<Outcome> {
    return this.orders.place(order);
  }

  /** Takes no lock: concurrent orders oversell the item. */
  @MessagePattern(PLACE_UNLOCKED)
  placeUnlocked(@Payload() order: PlaceOrder): Promise<Outcome> {
    return this.orders.place(order);
  }
}
