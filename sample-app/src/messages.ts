import type { Order } from './orders/order.entity.js';

/** The message patterns that a gateway sends to its workers. */
export const PLACE_ORDER = 'order.place';
export const FIND_ORDER = 'order.find';
export const FIND_STOCK = 'stock.find';
export const CHECK_HEALTH = 'health.check';
export const PROBE = 'health.probe';

/** It omits the buyer, because anyone who knows the request ID can read it. */
export type OrderSummary = Pick<Order, 'requestId' | 'sku' | 'status'>;
