import { Body, ConflictException, Controller, Post } from '@nestjs/common';
import { type Outcome, PLACE_ORDER, PlaceOrderDto } from '../orders/place-order.dto.js';
import { WorkerPool } from './worker-pool.service.js';

export interface OrderResponse {
  readonly outcome: Outcome;
}

@Controller('orders')
export class GatewayController {
  constructor(private readonly workers: WorkerPool) {}

  @Post()
  async place(@Body() order: PlaceOrderDto): Promise<OrderResponse> {
    return toResponse(await this.workers.send(PLACE_ORDER, order));
  }
}

/** @throws ConflictException if the worker rejected the order */
export function toResponse(outcome: Outcome): OrderResponse {
  if (outcome !== 'sold') throw new ConflictException(outcome);
  return { outcome };
}
