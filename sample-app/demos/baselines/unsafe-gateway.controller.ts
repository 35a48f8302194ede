import { Body, Controller, Post } from '@nestjs/common';
import { type OrderResponse, toResponse } from '../../app/gateway/gateway.controller.js';
import { PlaceOrderPipe } from '../../app/gateway/place-order.pipe.js';
import { WorkerPool } from '../../app/gateway/worker-pool.service.js';
import type { PlaceOrder } from '../../app/orders/place-order.message.js';
import { PLACE_UNGUARDED, PLACE_UNLOCKED } from './sale-mode.js';

/** Forwards orders to the handlers of `UnsafeOrdersController`. */
@Controller('orders')
export class UnsafeGatewayController {
  constructor(private readonly workers: WorkerPool) {}

  @Post('unguarded')
  async placeUnguarded(@Body(PlaceOrderPipe) order: PlaceOrder): Promise<OrderResponse> {
    return toResponse(await this.workers.send(PLACE_UNGUARDED, order));
  }

  @Post('unlocked')
  async placeUnlocked(@Body(PlaceOrderPipe) order: PlaceOrder): Promise<OrderResponse> {
    return toResponse(await this.workers.send(PLACE_UNLOCKED, order));
  }
}
