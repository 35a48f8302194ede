import { openShop, type Shop, type ShopOptions } from './shop.js';

/** Each product has one caller, which repeats the operation until it has reached both `ms` and `callsEach`. */
export interface Batch {
  readonly operation: keyof Shop;
  readonly products: readonly number[];
  readonly ms: number;
  readonly callsEach: number;
}

interface BatchResult {
  /** The user and system time of the whole process, in µs. */
  readonly cpuMicros: number;
  /** The product of each call. */
  readonly calls: readonly number[];
}

export async function serveBatches(options: ShopOptions): Promise<(batch: Batch) => Promise<BatchResult>> {
  const shop = await openShop(options);
  return (batch) => runBatch(shop, batch);
}

async function runBatch(shop: Shop, { operation, products, ms, callsEach }: Batch): Promise<BatchResult> {
  const calls: number[] = [];
  const [before, until] = [process.cpuUsage(), performance.now() + ms];
  await Promise.all(
    products.map(async (product) => {
      for (let i = 0; i < callsEach || performance.now() < until; i++) {
        await shop[operation](product);
        calls.push(product);
      }
    }),
  );
  const { user, system } = process.cpuUsage(before);
  return { cpuMicros: user + system, calls };
}
