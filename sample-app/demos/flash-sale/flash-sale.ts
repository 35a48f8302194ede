import { randomUUID } from 'node:crypto';
import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { DatabaseModule } from '../../src/database/database.module.js';
import { Order } from '../../src/orders/order.entity.js';
import { Stock } from '../../src/stock/stock.entity.js';
import type { Mode } from './sale-mode.js';
import { SaleAdmin } from './sale-admin.service.js';
import { LocksModule } from '../harness/locks.module.js';
import { openAdminApp } from '../harness/admin-app.js';
import { type InjectedFaults, injectFaults } from './faults.js';
import { type BuyersReport, ORDERS_PER_BUYER, sendBuyers } from './buyers.js';
import { SaleProgress } from './sale-progress.js';
import { getModes, type SaleOptions } from './options.js';
import { startSaleProgressBar } from './progress-bar.js';
import { getTitle } from './report.js';
import type { Run } from './run.js';
import { Shop } from './shop.js';

/** Under faults, buyers repeat an order that gets status 503 for this long. Without faults, it is an error at once. */
const PATIENCE_MS = 60_000;

/** The demo runner's own application, which also runs the shop's migrations. */
@Module({ imports: [LocksModule, DatabaseModule, TypeOrmModule.forFeature([Order, Stock])], providers: [SaleAdmin] })
class AdminModule {}

export async function runFlashSale(options: SaleOptions): Promise<Run[]> {
  const admin = await openAdminApp(AdminModule);

  try {
    const shop = await Shop.open(options.workers);

    try {
      const runs: Run[] = [];
      // New processes are slow, so warm them up before measuring.
      for (const mode of getModes(options)) await warmUp(admin.get(SaleAdmin), shop.url, options, mode);
      for (const mode of getModes(options)) runs.push(await sell(admin.get(SaleAdmin), shop, options, mode));
      return runs;
    } finally {
      await shop.close();
    }
  } finally {
    await admin.close();
  }
}

/** Runs a small sale with a tenth of the buyers. */
async function warmUp(admin: SaleAdmin, url: string, options: SaleOptions, mode: Mode): Promise<void> {
  const sku = `warm-up-${randomUUID().slice(0, 8)}`;
  const buyers = Math.ceil(options.buyers / 10);
  await admin.createStock(sku, Math.ceil(buyers / 2));
  await sendBuyers(url, { mode, sku, buyers });
}

async function sell(admin: SaleAdmin, shop: Shop, options: SaleOptions, mode: Mode): Promise<Run> {
  // Each run uses a new SKU, so the database needs no cleanup.
  const sku = `sneaker-${randomUUID().slice(0, 8)}`;
  await admin.createStock(sku, options.stock);
  const total = options.buyers * ORDERS_PER_BUYER;
  const bar = startSaleProgressBar(getTitle(mode, options), total, () => admin.getTotals(sku));
  const progress = new SaleProgress(options.stock, total);
  let report: BuyersReport;
  let faults: InjectedFaults;
  try {
    const injection = injectFaults(options, shop, progress);
    report = await sendBuyers(shop.url, {
      mode,
      sku,
      buyers: options.buyers,
      patienceMs: (options.kill ?? options.pause) ? PATIENCE_MS : 0,
      onResponse: (status) => bar.setCompleted(progress.recordResponse(status)),
    });
    faults = await injection.end();
  } finally {
    await bar.stop();
  }

  const totals = await admin.getTotals(sku);
  const oversold = Math.max(0, totals.sold - options.stock);
  return { mode, ...totals, oversold, ...report, ...faults };
}
