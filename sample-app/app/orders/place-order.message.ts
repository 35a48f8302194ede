/** The order that a buyer sends to the gateway, and that the gateway forwards to a worker. */
export interface PlaceOrder {
  /** The idempotency key. The buyer chooses it, and uses the same value for every retry of a request. */
  readonly requestId: string;
  readonly buyer: string;
  readonly sku: string;
}

/** The result of an order. A rejected order is a normal result, not an error. */
export type Outcome = 'sold' | 'sold out' | 'one per buyer';

/** The message pattern that the workers handle. */
export const PLACE_ORDER = 'order.place';
