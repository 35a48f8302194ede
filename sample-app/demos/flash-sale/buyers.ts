import type { Mode } from '../baselines/sale-mode.js';
import { sendRequests, type Timing } from '../harness/requests.js';

/** Every buyer sends its order twice, as people do who see no answer at once: the second must be refused. */
export const ORDERS_PER_BUYER = 2;

export interface BuyersReport extends Timing {
  readonly refused: number;
  /** Everything that was neither sold nor refused, also what got no answer at all. */
  readonly errors: number;
}

/** Sends all buyers to the shop over HTTP; `onAnswer` hears the status of each answer. */
export async function sendBuyers(
  url: string,
  mode: Mode,
  sku: string,
  buyers: number,
  onAnswer: (status: number) => void,
): Promise<BuyersReport> {
  const amount = buyers * ORDERS_PER_BUYER;
  let sent = 0;
  let sold = 0;
  let refused = 0;
  const timing = await sendRequests({
    urls: [url],
    amount,
    onAnswer: (status) => {
      if (status === 201) sold++;
      if (status === 409) refused++;
      onAnswer(status);
    },
    request: {
      method: 'POST',
      path: mode === 'locked' ? '/orders' : `/orders/${mode}`,
      headers: { 'content-type': 'application/json' },
      // Neighbouring orders come over different connections, so a buyer's two orders race each other.
      setupRequest: (request) => {
        const n = sent++;
        const buyer = `buyer-${Math.floor(n / ORDERS_PER_BUYER)}`;
        return { ...request, body: JSON.stringify({ requestId: `${sku}-${n}`, buyer, sku }) };
      },
    },
  });
  return { refused, errors: amount - sold - refused, ...timing };
}
