import { monotonicMs, untilMonotonic } from '../../support/monotonic.js';
import { waitForStart } from '../../support/start-barrier.js';
import { type Method, openSeller, type Urls } from './sellers.js';
import { BUSY_PRODUCT } from './stock.js';

/** A period in which each process sells in a loop. The times are in ms since the start. */
export interface Phase {
  readonly keys: 'busy' | 'new' | 'both';
  readonly from: number;
  readonly until: number;
}

interface SaleOptions extends Urls {
  readonly method: Method;
  readonly phases: readonly Phase[];
  /** The first of the products that only this process sells. */
  readonly firstProduct: number;
}

export interface Sale {
  readonly product: number;
  /** When the call returned, in ms since the start. */
  readonly at: number;
}

export async function runSales({ method, phases, firstProduct, ...urls }: SaleOptions): Promise<Sale[]> {
  const seller = await openSeller(method, urls);
  const sales: Sale[] = [];
  let nextProduct = firstProduct;
  const startAt = await waitForStart();
  for (const { keys, from, until } of phases) {
    await untilMonotonic(startAt + from);
    while (monotonicMs() < startAt + until) {
      const isBusy = keys === 'both' ? sales.length % 2 === 0 : keys === 'busy';
      const product = isBusy ? BUSY_PRODUCT : nextProduct++;
      await seller.sell(product);
      sales.push({ product, at: monotonicMs() - startAt });
    }
  }
  await seller.close();
  return sales;
}
