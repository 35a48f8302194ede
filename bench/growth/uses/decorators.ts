import { Readable } from 'node:stream';
import { Controller, Get, Injectable } from '@nestjs/common';
import { Locked, UseLock } from 'nestjs-locked';
import { bindLocks, FakeLocks } from 'nestjs-locked/testing';
import { briefWork, fetchText } from '../tools.js';
import { type Trial, use, type Use, type Uses } from '../trial.js';

@Injectable()
class Orders {
  @Locked('order:<id>')
  async pay(id: number): Promise<number> {
    await briefWork();
    return id;
  }

  @Locked((ids: readonly number[]) => ids.map((id) => `order:${String(id)}`))
  async payAll(ids: readonly number[]): Promise<number> {
    await briefWork();
    return ids.length;
  }

  @Locked('import')
  async descend(levels: number): Promise<void> {
    if (levels > 1) await this.descend(levels - 1);
  }

  @Locked('export')
  export(ids: readonly number[]): Promise<Readable> {
    return Promise.resolve(Readable.from(ids));
  }
}

@Controller()
class OrdersController {
  @Get()
  @UseLock(() => 'orders')
  get(): string {
    return '';
  }
}

function withOrders(size: number, run: (trial: Trial, orders: Orders) => Promise<unknown>): Use {
  return use(size, async (trial) => await run(trial, await trial.provide(Orders)));
}

export const DECORATOR_USES: Uses = {
  'n calls of `@Locked` in turn': withOrders(200, (t, orders) => t.inTurn((_, id) => orders.pay(id))),
  'n holders of `@Locked`': withOrders(200, (t, orders) => t.atOnce((_, id) => orders.pay(id))),
  'n waiters of `@Locked`': withOrders(100, (t, orders) => t.atOnce(() => orders.pay(1))),
  'a key function with n keys': withOrders(300, (t, orders) => t.measure(() => orders.payAll(t.ids))),
  'a method that calls itself n times': withOrders(100, (t, orders) => t.measure(() => orders.descend(t.n))),
  'a stream of n chunks': withOrders(3_000, (t, orders) =>
    t.measure(async () => (await orders.export(t.ids)).toArray()),
  ),
  'n requests for a route with `@UseLock`': use(20, async (t) => {
    const { url } = await t.listen({ controllers: [OrdersController] });
    await t.atOnce(() => fetchText(url));
  }),
  'n calls with `FakeLocks`': use(200, (t) => {
    const orders = bindLocks(new Orders(), new FakeLocks());
    return t.inTurn((_, id) => orders.pay(id));
  }),
  'n busy keys in `FakeLocks`': use(200, (t) => {
    const fake = new FakeLocks();
    return t.inTurn((key) => {
      fake.busy(key);
      return fake.locks.tryAcquire(key);
    });
  }),
};
