import { Body, ConflictException, Controller, Post } from '@nestjs/common';
import { type Outcome, PLACE_ORDER, type PlaceOrder } from '../orders/place-order.message.js';
import { PlaceOrderPipe } from './place-order.pipe.js';
import { WorkerPool } from './worker-pool.service.js';

export interface OrderResponse {
  readonly outcome: Outcome;
}

@Controller('orders')
export class GatewayController {
  constructor(private readonly workers: WorkerPool) {}

  @Post()
  async place(@Body(PlaceOrderPipe) order: PlaceOrder): Promise<OrderResponse> {
    return toResponse(await this.workers.send(PLACE_ORDER, order));
  }
}

/** @throws ConflictException if the worker rejected the order */
export function toResponse(outcome: Outcome): OrderResponse {
  if (outcome !== 'sold') throw new ConflictException(outcome);
  return { outcome };
}
