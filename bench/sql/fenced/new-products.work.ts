import { type Method, openSeller, type Urls } from './sellers.js';

interface SaleOptions extends Urls {
  readonly method: Method;
}

/** The process sells the products in order, until the time is over or none is left. */
interface SaleTurn {
  readonly products: readonly number[];
  readonly ms: number;
}

export interface SaleResult {
  readonly sold: readonly number[];
  /** The time until the last sale had ended. */
  readonly ms: number;
}

export async function sellNewProducts({
  method,
  ...urls
}: SaleOptions): Promise<(turn: SaleTurn) => Promise<SaleResult>> {
  const sell = await openSeller(method, urls);

  return async ({ products, ms }) => {
    const sold: number[] = [];
    const start = performance.now();
    for (const product of products) {
      await sell(product);
      sold.push(product);
      if (performance.now() >= start + ms) break;
    }
    return { sold, ms: performance.now() - start };
  };
}
