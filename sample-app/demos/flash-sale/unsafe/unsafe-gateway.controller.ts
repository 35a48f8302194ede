import { Body, Controller, Post } from '@nestjs/common';
import { type OrderResponse, toResponse } from '../../../src/gateway/gateway.controller.js';
import { WorkerPool } from '../../../src/gateway/worker-pool.service.js';
import { PlaceOrderDto } from '../../../src/orders/place-order.dto.js';
import { PLACE_UNGUARDED, PLACE_UNLOCKED } from '../sale-mode.js';

/** Forwards orders to the handlers of `UnsafeOrdersController`. */
@Controller('orders')
export class UnsafeGatewayController {
  constructor(private readonly workers: WorkerPool) {}

  @Post('unguarded')
  async placeUnguarded(@Body() order: PlaceOrderDto): Promise<OrderResponse> {
    return toResponse(await this.workers.send(PLACE_UNGUARDED, order));
  }

  @Post('unlocked')
  async placeUnlocked(@Body() order: PlaceOrderDto): Promise<OrderResponse> {
    return toResponse(await this.workers.send(PLACE_UNLOCKED, order));
  }
}
