import type { Catalog } from './service/products.service.js';

/** Collects statistics about the catalog reads of one run. */
export class ReadStats {
  /** The number of successful reads. */
  served = 0;
  /** The number of reads that returned products from more than one rebuild. */
  torn = 0;
  private readonly events: { readonly at: number; readonly change: 1 | -1 }[] = [];

  record(status: number, body: string): void {
    if (status !== 200) return;
    const { products, from, to } = JSON.parse(body) as Catalog;
    this.served++;
    if (new Set(products.map(({ revision }) => revision)).size !== 1) this.torn++;
    this.events.push({ at: from, change: 1 }, { at: to, change: -1 });
  }

  /** The highest number of concurrent reads, across all processes. */
  get peakConcurrency(): number {
    // Ends sort before starts, so a read that ends in the same ms as another starts does not count as concurrent.
    this.events.sort((a, b) => a.at - b.at || a.change - b.change);
    let peak = 0;
    let reading = 0;
    for (const { change } of this.events) peak = Math.max(peak, (reading += change));
    return peak;
  }
}
