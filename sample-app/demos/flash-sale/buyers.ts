import { Agent } from 'node:http';
import { setTimeout } from 'node:timers/promises';
import pMap from 'p-map';
import type { Timing } from '../harness/requests.js';
import { postOrder } from './post-order.js';
import type { Mode } from './sale-mode.js';

/** Every buyer orders twice, like a user who double-clicks. The shop must reject one of the two orders. */
export const ORDERS_PER_BUYER = 2;

const CONNECTIONS = 250;

export interface Crowd {
  readonly mode: Mode;
  readonly sku: string;
  readonly buyers: number;
  /** For how long a buyer repeats an order that has got `Retry-After`, in ms. */
  readonly patienceMs?: number;
  /** Receives the final status of each order. */
  readonly onResponse?: (status: number) => void;
}

export interface BuyersReport extends Timing {
  readonly refused: number;
  /** Orders that were neither sold nor refused in the end, including those without a response. */
  readonly errors: number;
}

/** Sends the orders of all buyers to the shop over HTTP. The time of an order includes its repeats. */
export async function sendBuyers(shopUrl: string, crowd: Crowd): Promise<BuyersReport> {
  const { mode, sku, buyers, patienceMs = 0, onResponse } = crowd;
  const url = mode === 'locked' ? `${shopUrl}/orders` : `${shopUrl}/orders/${mode}`;
  const agent = new Agent({ keepAlive: true });
  const startedAt = performance.now();

  const placeOrder = async (n: number): Promise<{ status: number; ms: number }> => {
    // Consecutive orders use different connections, so a buyer's two orders race each other.
    const order = { requestId: `${sku}-${n}`, buyer: `buyer-${Math.floor(n / ORDERS_PER_BUYER)}`, sku };
    const sentAt = performance.now();
    let answer = await postOrder(url, order, agent);
    while (answer.retryAfterMs !== undefined && performance.now() - sentAt < patienceMs) {
      await setTimeout(answer.retryAfterMs);
      answer = await postOrder(url, order, agent);
    }

    onResponse?.(answer.status);
    return { status: answer.status, ms: performance.now() - sentAt };
  };

  const orders = await pMap(Array(buyers * ORDERS_PER_BUYER).keys(), placeOrder, { concurrency: CONNECTIONS });
  const elapsedMs = Math.max(1, Math.round(performance.now() - startedAt));
  agent.destroy();

  const count = (expected: number): number => orders.filter(({ status }) => status === expected).length;
  const times = orders.map(({ ms }) => Math.round(ms)).sort((a, b) => a - b);
  const getPercentile = (percent: number): number => times[Math.ceil((times.length * percent) / 100) - 1] ?? 0;
  return {
    refused: count(409),
    errors: orders.length - count(201) - count(409),
    elapsedMs,
    p50Ms: getPercentile(50),
    p99Ms: getPercentile(99),
    rps: Math.round((orders.length * 1000) / elapsedMs),
  };
}
