import { Injectable } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { Locked } from 'nestjs-locked';
import { Repository } from 'typeorm';
import { Stock } from './stock.entity.js';

export class UnknownSkuError extends Error {}

/** Called directly, each method has its own lock and transaction. Called by `OrdersService`, it joins the order's. */
@Injectable()
export class StockService {
  constructor(@InjectRepository(Stock) private readonly stock: Repository<Stock>) {}

  /** Takes one item. Returns `false` if none is left. */
  @Locked('sku:<sku>', { transaction: true })
  async take(sku: string): Promise<boolean> {
    const remaining = await this.count(sku);
    if (remaining < 1) return false;
    await this.stock.update({ sku }, { remaining: remaining - 1 });
    return true;
  }

  @Locked('sku:<sku>', { transaction: true })
  async putBack(sku: string): Promise<void> {
    const remaining = await this.count(sku);
    await this.stock.update({ sku }, { remaining: remaining + 1 });
  }

  private async count(sku: string): Promise<number> {
    const item = await this.stock.findOneBy({ sku });
    // MySQL ignores case, so `LAMP` finds the row of `lamp`, although it has locked a different key.
    if (item?.sku !== sku) throw new UnknownSkuError(`There is no SKU "${sku}".`);
    return item.remaining;
  }
}
