/* The checkout runs with the sample's types and with stubs of its services. */
import { Column, Entity, PrimaryColumn, PrimaryGeneratedColumn, type Repository } from 'typeorm';
import type { Order } from '../../../../sample-app/src/orders/order.entity.js';
import type { PaymentsService } from '../../../../sample-app/src/orders/payments.service.js';
import type { PlaceOrderDto } from '../../../../sample-app/src/orders/place-order.dto.js';
import type { ReservationsService } from '../../../../sample-app/src/orders/reservations.service.js';

export { Order } from '../../../../sample-app/src/orders/order.entity.js';
export { type PaymentStatus, RETRY_WINDOW_MS } from '../../../../sample-app/src/orders/payments.service.js';
export { type Outcome, PlaceOrderDto } from '../../../../sample-app/src/orders/place-order.dto.js';
export { EntityManager, Item } from './database-writes.js';

export class Wallet {
  id!: number;
  balance!: number;
}

export const canPay = (balance: number, amount: number): boolean => amount <= balance;

@Entity()
export class Buyer {
  @PrimaryColumn('integer') id!: number;
  @Column('integer') points!: number;
}

@Entity()
export class Sale {
  @PrimaryGeneratedColumn() id!: number;
  @Column('integer') itemId!: number;
  @Column('integer') buyerId!: number;
}

export type NewSale = Omit<Sale, 'id'>;

export const id = 7;
export const amounts = [1];
export const request: PlaceOrderDto = { requestId: 'r1', buyer: 'alice', sku: 'lamp' };
export const order: Order = { requestId: 'r1', buyer: 'alice', sku: 'lamp', status: 'pending', placedAt: Date.now() };

export class SnippetBase {
  protected readonly debitOne = (_id: number, _amount: number): Promise<boolean> => Promise.resolve(true);
  protected readonly orders: Pick<Repository<Order>, 'findOneByOrFail'> = {
    findOneByOrFail: () => Promise.resolve(order),
  };
  protected readonly reservations: Pick<ReservationsService, 'reserve'> = { reserve: () => Promise.resolve([order]) };
  protected readonly payments: Pick<PaymentsService, 'charge'> = { charge: () => Promise.resolve('paid') };
  protected readonly confirm = (_order: Order): Promise<void> => Promise.resolve();
  protected readonly cancel = this.confirm;
}
