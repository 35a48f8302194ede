// Methods that differ only in their locks. Each test passes their bodies.
import { Injectable } from '@nestjs/common';
import { OnEvent } from '@nestjs/event-emitter';
import { Interval } from '@nestjs/schedule';
import { Locked } from 'nestjs-locked';

export type Work = () => Promise<unknown>;

/** The IDs of two accounts. */
export const STOCK = 1;
export const WALLET = 2;

const DAY_MS = 86_400_000;

@Injectable()
export class Shop {
  @Locked('stock')
  async stock(work: Work): Promise<unknown> {
    return await work();
  }

  @Locked('wallet')
  async wallet(work: Work): Promise<unknown> {
    return await work();
  }

  @Locked('prices', { mode: 'shared' })
  async readLock(work: Work): Promise<unknown> {
    return await work();
  }

  @Locked('export', { permits: 2 })
  async permit(work: Work): Promise<unknown> {
    return await work();
  }
}

@Injectable()
export class FencedShop {
  @Locked('stock', { transaction: true })
  async stock(work: Work): Promise<unknown> {
    return await work();
  }

  @Locked('wallet', { transaction: true })
  async wallet(work: Work): Promise<unknown> {
    return await work();
  }

  @Locked(['stock', 'wallet'], { transaction: true })
  async allKeys(work: Work): Promise<unknown> {
    return await work();
  }

  @OnEvent('ordered')
  @Locked('wallet', { transaction: true })
  async onOrdered(work: Work): Promise<void> {
    await work();
  }
}

@Injectable()
export class Jobs {
  work: Work = () => Promise.resolve();

  @Interval(DAY_MS)
  @Locked('plain-job', { once: 'tick' })
  async plain(): Promise<void> {
    await this.work();
  }

  @Interval(DAY_MS)
  @Locked('fenced-job', { once: 'tick', transaction: true })
  async fenced(): Promise<void> {
    await this.work();
  }
}
