import { Controller } from '@nestjs/common';
import { MessagePattern, Payload } from '@nestjs/microservices';
import { UnknownSkuError } from '../stock/stock.service.js';
import { OrdersService } from './orders.service.js';
import { type Outcome, PLACE_ORDER, PlaceOrderDto } from './place-order.dto.js';

/** The worker microservice. It relies on the gateway's validation, so keep its port private. */
@Controller()
export class OrdersController {
  constructor(private readonly orders: OrdersService) {}

  @MessagePattern(PLACE_ORDER)
  async place(@Payload() request: PlaceOrderDto): Promise<Outcome> {
    try {
      return await this.orders.place(request);
    } catch (error) {
      if (error instanceof UnknownSkuError) return 'unknown SKU';
      throw error;
    }
  }
}
