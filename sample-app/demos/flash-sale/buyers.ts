import type { Mode } from './sale-mode.js';
import { sendRequests, type Timing } from '../harness/requests.js';

/** Every buyer orders twice, like a user who double-clicks. The shop must reject one of the two orders. */
export const ORDERS_PER_BUYER = 2;

export interface BuyersReport extends Timing {
  readonly refused: number;
  /** Orders that were neither sold nor refused, including those without a response. */
  readonly errors: number;
}

/** Sends the orders of all buyers to the shop over HTTP, and calls `onResponse` with each response status. */
export async function sendBuyers(
  url: string,
  mode: Mode,
  sku: string,
  buyers: number,
  onResponse: (status: number) => void,
): Promise<BuyersReport> {
  const amount = buyers * ORDERS_PER_BUYER;
  let sent = 0;
  let sold = 0;
  let refused = 0;
  const timing = await sendRequests({
    urls: [url],
    amount,
    onResponse: (status) => {
      if (status === 201) sold++;
      if (status === 409) refused++;
      onResponse(status);
    },
    request: {
      method: 'POST',
      path: mode === 'locked' ? '/orders' : `/orders/${mode}`,
      headers: { 'content-type': 'application/json' },
      // Consecutive orders use different connections, so a buyer's two orders race each other.
      setupRequest: (request) => {
        const n = sent++;
        const buyer = `buyer-${Math.floor(n / ORDERS_PER_BUYER)}`;
        return { ...request, body: JSON.stringify({ requestId: `${sku}-${n}`, buyer, sku }) };
      },
    },
  });
  return { refused, errors: amount - sold - refused, ...timing };
}
