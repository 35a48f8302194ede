// Methods that differ only in their locks. Each test passes their bodies.
import { Inject, Injectable } from '@nestjs/common';
import { OnEvent } from '@nestjs/event-emitter';
import { Interval } from '@nestjs/schedule';
import { Locked, LockService } from 'nestjs-locked';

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

interface KeyLocation {
  readonly backend?: string;
  readonly namespace?: string;
}

/** Defines a service whose `place()` locks both keys with the first options. Its other methods lock one with the second. */
export function defineCheckout(outer: KeyLocation, inner: KeyLocation) {
  @Injectable()
  class Checkout {
    constructor(@Inject(LockService) readonly locks: LockService) {}

    @Locked(['stock', 'wallet'], { ...outer, transaction: true })
    async place(work: Work): Promise<unknown> {
      return await work();
    }

    @Locked('stock', inner)
    async plain(work: Work): Promise<unknown> {
      return await work();
    }

    @Locked('stock', { ...inner, transaction: true })
    async fenced(work: Work): Promise<unknown> {
      return await work();
    }

    async using(work: Work): Promise<unknown> {
      const { backend = 'default', ...options } = inner;
      return await this.locks.on(backend).using('stock', options, work);
    }
  }

  return Checkout;
}
