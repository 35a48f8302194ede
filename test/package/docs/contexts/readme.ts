/* The checkout runs with the sample's types and with stubs of its services. */
import { Controller } from '@nestjs/common';
import type { Repository } from 'typeorm';
import type { Order } from '../../../../sample-app/src/orders/order.entity.js';
import type { PaymentsService } from '../../../../sample-app/src/orders/payments.service.js';
import type { PlaceOrderDto } from '../../../../sample-app/src/orders/place-order.dto.js';
import type { ReservationsService } from '../../../../sample-app/src/orders/reservations.service.js';

export { Order } from '../../../../sample-app/src/orders/order.entity.js';
export { type PaymentStatus, RETRY_WINDOW_MS } from '../../../../sample-app/src/orders/payments.service.js';
export { type Outcome, PlaceOrderDto } from '../../../../sample-app/src/orders/place-order.dto.js';
export type { Reservation } from '../../../../sample-app/src/orders/reservations.service.js';
export * from './database-writes.js';

@Controller()
export class ShopController {}

export const request: PlaceOrderDto = { requestId: 'r1', buyer: 'alice', sku: 'lamp' };
export const order: Order = { requestId: 'r1', buyer: 'alice', sku: 'lamp', status: 'pending', placedAt: Date.now() };

export class SnippetBase {
  protected readonly orders: Pick<Repository<Order>, 'findOneByOrFail'> = {
    findOneByOrFail: () => Promise.resolve(order),
  };
  protected readonly reservations: Pick<ReservationsService, 'reserve'> = { reserve: () => Promise.resolve([order]) };
  protected readonly payments: Pick<PaymentsService, 'charge'> = { charge: () => Promise.resolve('paid') };
  protected readonly confirm = (_order: Order): Promise<void> => Promise.resolve();
  protected readonly cancel = this.confirm;
}
