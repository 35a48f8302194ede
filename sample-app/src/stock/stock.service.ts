import { Injectable } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { Locked } from 'nestjs-locked';
import { Repository } from 'typeorm';
import { Stock } from './stock.entity.js';

export class UnknownSkuError extends Error {}

/** Called directly, each write has its own lock and transaction. Called for an order, it joins the order's. */
@Injectable()
export class StockService {
  constructor(@InjectRepository(Stock) private readonly stock: Repository<Stock>) {}

  @Locked('sku:<sku>', { transaction: true, maxHold: '30s' })
  async take(sku: string, amount: number): Promise<void> {
    const remaining = await this.count(sku);
    if (remaining < amount) throw new Error(`Cannot take ${amount} of "${sku}", because ${remaining} are left.`);
    await this.stock.update({ sku }, { remaining: remaining - amount });
  }

  @Locked('sku:<sku>', { transaction: true, maxHold: '30s' })
  async putBack(sku: string): Promise<void> {
    const remaining = await this.count(sku);
    await this.stock.update({ sku }, { remaining: remaining + 1 });
  }

  /** @throws UnknownSkuError, whose rollback keeps an invented SKU out of the fence table */
  async count(sku: string): Promise<number> {
    const item = await this.find(sku);
    if (!item) throw new UnknownSkuError(`There is no SKU "${sku}".`);
    return item.remaining;
  }

  async find(sku: string): Promise<Stock | null> {
    const item = await this.stock.findOneBy({ sku });
    // MySQL ignores case, so `LAMP` finds the row of `lamp`, although it locks a different key.
    return item?.sku === sku ? item : null;
  }
}
