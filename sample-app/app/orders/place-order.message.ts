/** What a buyer sends, and what the gateway passes on to a worker. */
export interface PlaceOrder {
  /** Chosen by the buyer; the same for every repetition of one request. */
  readonly requestId: string;
  readonly buyer: string;
  readonly sku: string;
}

/** What came of it. A refusal is an answer, not an error. */
export type Outcome = 'sold' | 'sold out' | 'one per buyer';

/** The message pattern that the workers handle. */
export const PLACE_ORDER = 'order.place';
