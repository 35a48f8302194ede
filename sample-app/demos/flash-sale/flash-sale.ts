import { randomUUID } from 'node:crypto';
import { Module } from '@nestjs/common';
import { OrdersModule } from '../../app/orders/orders.module.js';
import type { Mode } from '../baselines/sale-mode.js';
import { StockService } from '../../app/orders/stock.service.js';
import { ShopModule } from '../../app/shop/shop.module.js';
import { openOffice } from '../harness/office.js';
import { type Accidents, beginAccidents } from './accidents.js';
import { type BuyersReport, ORDERS_PER_BUYER, sendBuyers } from './buyers.js';
import { Course } from './course.js';
import { modesOf, type SaleOptions } from './options.js';
import { showSale } from './progress.js';
import { titleOf } from './report.js';
import type { Run } from './run.js';
import { Shop } from './shop.js';

/** The shop's back office: restocks before a run and counts after it. Not part of what is measured. */
@Module({ imports: [ShopModule, OrdersModule] })
class BackOfficeModule {}

export async function flashSale(options: SaleOptions): Promise<Run[]> {
  const office = await openOffice(BackOfficeModule);
  try {
    const shop = await Shop.open(options.workers);
    try {
      const runs: Run[] = [];
      // A process that has just started is slow: that is not to be measured.
      for (const mode of modesOf(options)) await warmUp(office.get(StockService), shop.url, options, mode);
      for (const mode of modesOf(options)) runs.push(await sell(office.get(StockService), shop, options, mode));
      return runs;
    } finally {
      await shop.close();
    }
  } finally {
    await office.close();
  }
}

/** With a tenth of the buyers. */
async function warmUp(stock: StockService, url: string, options: SaleOptions, mode: Mode): Promise<void> {
  const sku = `warm-up-${randomUUID().slice(0, 8)}`;
  const buyers = Math.ceil(options.buyers / 10);
  await stock.restock(sku, Math.ceil(buyers / 2));
  await sendBuyers(url, mode, sku, buyers, () => undefined);
}

async function sell(stock: StockService, shop: Shop, options: SaleOptions, mode: Mode): Promise<Run> {
  // An item of its own for each run: nothing in the database has to be cleared away.
  const sku = `sneaker-${randomUUID().slice(0, 8)}`;
  await stock.restock(sku, options.stock);
  const total = options.buyers * ORDERS_PER_BUYER;
  const progress = showSale(titleOf(mode, options), total, () => stock.books(sku));
  const course = new Course(options.stock, total);
  let report: BuyersReport;
  let happened: Accidents;
  try {
    const accidents = beginAccidents(options, shop, course);
    report = await sendBuyers(shop.url, mode, sku, options.buyers, (status) => {
      progress.answered(course.answered(status));
    });
    happened = await accidents.end();
  } finally {
    await progress.stop();
  }
  const books = await stock.books(sku);
  const oversold = Math.max(0, books.sold - options.stock);
  return { mode, ...books, oversold, ...report, ...happened };
}
