import { Agent } from 'node:http';
import { setTimeout } from 'node:timers/promises';
import { postOrder } from '../../sample-app/demos/flash-sale/post-order.js';
import type { PlaceOrderDto } from '../../sample-app/src/orders/place-order.dto.js';

export const MAX_ATTEMPTS = 30;
export const CONNECTION_FAILED = 0;
/** A failed connection has no `Retry-After`. */
const RECONNECT_MS = 1_000;

export interface Sale {
  readonly sku: string;
  readonly buyers: number;
  readonly rate: number;
}

/** Each time begins when the request was due, so that a late sender cannot hide a queue. */
export interface TimedAnswer {
  readonly status: number;
  readonly ms: number;
}

export interface Purchase {
  readonly attempts: readonly TimedAnswer[];
  /** The last status, and the time of all attempts with the pauses between them. */
  readonly final: TimedAnswer;
}

/** Sends evenly spaced buyers to the shops in turn. No buyer waits for another. */
export async function sendCrowd(urls: readonly string[], { sku, buyers, rate }: Sale): Promise<Purchase[]> {
  // With a timeout, the agent closes an idle connection before the server does, which could race with a request.
  const agent = new Agent({ keepAlive: true, timeout: 60_000 });
  const startedAt = performance.now();
  const purchases: Promise<Purchase>[] = [];
  for (let n = 0; n < buyers; n++) {
    const dueAt = startedAt + (1000 * n) / rate;
    if (dueAt > performance.now()) await setTimeout(dueAt - performance.now());
    const order = { requestId: `${sku}-${n}`, buyer: `buyer-${n}`, sku };
    purchases.push(buy(`${urls[n % urls.length] ?? ''}/orders`, order, agent, dueAt));
  }
  return await Promise.all(purchases).finally(() => agent.destroy());
}

/** Repeats the same order after the time in `Retry-After`. */
async function buy(url: string, order: PlaceOrderDto, agent: Agent, firstDueAt: number): Promise<Purchase> {
  const attempts: TimedAnswer[] = [];
  let dueAt = firstDueAt;
  for (;;) {
    const { status, retryAfterMs } = await postOrder(url, order, agent);
    const now = performance.now();
    attempts.push({ status, ms: now - dueAt });
    const pauseMs = status === CONNECTION_FAILED ? RECONNECT_MS : retryAfterMs;
    if (pauseMs === undefined || attempts.length === MAX_ATTEMPTS)
      return { attempts, final: { status, ms: now - firstDueAt } };
    dueAt = now + pauseMs;
    await setTimeout(pauseMs);
  }
}
