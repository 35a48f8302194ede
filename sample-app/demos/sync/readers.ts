import type { Catalog } from '../../app/catalog/products.service.js';

/** All who read the catalog in one run. */
export class Readers {
  /** How many got a catalog. */
  served = 0;
  /** How many of them got products of more than one rebuild. */
  torn = 0;
  private readonly steps: { readonly at: number; readonly change: 1 | -1 }[] = [];

  hear(status: number, body: string): void {
    if (status !== 200) return;
    const { products, from, to } = JSON.parse(body) as Catalog;
    this.served++;
    if (new Set(products.map(({ revision }) => revision)).size !== 1) this.torn++;
    this.steps.push({ at: from, change: 1 }, { at: to, change: -1 });
  }

  /** How many have read at the same time, over all processes, when there were most of them. */
  get atOnce(): number {
    // Who ends in the same ms as another one begins is not counted with it.
    this.steps.sort((a, b) => a.at - b.at || a.change - b.change);
    let most = 0;
    let reading = 0;
    for (const { change } of this.steps) most = Math.max(most, (reading += change));
    return most;
  }
}
