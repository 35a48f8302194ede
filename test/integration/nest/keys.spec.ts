import { type INestApplicationContext, Injectable } from '@nestjs/common';
import { currentLease, Locked, LockKey } from 'nestjs-locked';
import { boot, wrapMethod, callWhileHeldAndFree } from '../../support/nest/application.js';

interface Order {
  readonly sku: { readonly id: number };
}

const getHeldKeys = (keys = ['order:7']): Promise<string> =>
  Promise.resolve(keys.map((key) => currentLease(key).key).join());

/** Wraps the method in a function that also has a parameter named `id`, but at another position. */
const wrapMisleadingly: MethodDecorator = (_target, _property, descriptor) => {
  const method = descriptor.value as (...args: unknown[]) => unknown;
  descriptor.value = function (this: unknown, id: unknown, second: unknown): unknown {
    return method.call(this, id, second);
  } as never;
};

/** Every form of key, with @Locked above and below a decorator that wraps the method. */
@Injectable()
class Orders {
  @Locked('order:<id>', { wait: 0 })
  @wrapMethod
  templateAbove(_first: unknown, id: number): Promise<string> {
    return getHeldKeys([`order:${id}`]);
  }

  @Locked('order:<id>', { wait: 0 })
  @wrapMisleadingly
  aboveMisleadingWrapper(_first: unknown, id: number): Promise<string> {
    return getHeldKeys([`order:${id}`]);
  }

  @wrapMethod
  @Locked('order:<id>', { wait: 0 })
  templateBelow(_first: unknown, id: number): Promise<string> {
    return getHeldKeys([`order:${id}`]);
  }

  @Locked('order:<1>', { wait: 0 })
  @wrapMethod
  positionAbove(_first: unknown, _id: number): Promise<string> {
    return getHeldKeys();
  }

  @wrapMethod
  @Locked('order:<1>', { wait: 0 })
  positionBelow(_first: unknown, _id: number): Promise<string> {
    return getHeldKeys();
  }

  @Locked('order:<number>', { wait: 0 })
  @wrapMethod
  lockKeyAbove(_first: unknown, @LockKey('number') _id: number): Promise<string> {
    return getHeldKeys();
  }

  @wrapMethod
  @Locked('order:<number>', { wait: 0 })
  lockKeyBelow(_first: unknown, @LockKey('number') _id: number): Promise<string> {
    return getHeldKeys();
  }

  @Locked('order:<order.sku.id>', { wait: 0 })
  @wrapMethod
  pathAbove(order: Order): Promise<string> {
    return getHeldKeys([`order:${order.sku.id}`]);
  }

  @wrapMethod
  @Locked('order:<order.sku.id>', { wait: 0 })
  pathBelow(order: Order): Promise<string> {
    return getHeldKeys([`order:${order.sku.id}`]);
  }

  @Locked((order: Order) => `order:${order.sku.id}`, { wait: 0 })
  @wrapMethod
  functionAbove(_order: Order): Promise<string> {
    return getHeldKeys();
  }

  @wrapMethod
  @Locked((order: Order) => `order:${order.sku.id}`, { wait: 0 })
  functionBelow(_order: Order): Promise<string> {
    return getHeldKeys();
  }

  @Locked(['account:<1>', 'order:<id>'], { wait: 0 })
  @wrapMethod
  listAbove(id: number, account: number): Promise<string> {
    return getHeldKeys([`account:${account}`, `order:${id}`]);
  }

  @wrapMethod
  @Locked((id: number, account: number) => [`account:${account}`, `order:${id}`], { wait: 0 })
  listBelow(id: number, account: number): Promise<string> {
    return getHeldKeys([`account:${account}`, `order:${id}`]);
  }
}

describe('@Locked above or below a decorator that wraps the method', () => {
  let app: INestApplicationContext;
  beforeAll(async () => {
    app = await boot({ providers: [Orders] });
  });
  afterAll(() => app.close());

  it.each<[string, (orders: Orders) => Promise<string>, string?]>([
    ['a parameter name, above', (orders) => orders.templateAbove(1, 7)],
    ['a parameter name that the wrapper also uses, above', (orders) => orders.aboveMisleadingWrapper(1, 7)],
    ['a parameter name, below', (orders) => orders.templateBelow(1, 7)],
    ['a position, above', (orders) => orders.positionAbove(1, 7)],
    ['a position, below', (orders) => orders.positionBelow(1, 7)],
    ['@LockKey, above', (orders) => orders.lockKeyAbove(1, 7)],
    ['@LockKey, below', (orders) => orders.lockKeyBelow(1, 7)],
    ['a nested path, above', (orders) => orders.pathAbove({ sku: { id: 7 } })],
    ['a nested path, below', (orders) => orders.pathBelow({ sku: { id: 7 } })],
    ['a function, above', (orders) => orders.functionAbove({ sku: { id: 7 } })],
    ['a function, below', (orders) => orders.functionBelow({ sku: { id: 7 } })],
    ['several templates, above', (orders) => orders.listAbove(7, 1), 'account:1,order:7'],
    ['a function that returns several keys, below', (orders) => orders.listBelow(7, 1), 'account:1,order:7'],
  ])('builds the key from %s', async (_, call, keys = 'order:7') => {
    expect(await callWhileHeldAndFree(app, 'order:7', () => call(app.get(Orders)))).toEqual(['LOCK_BUSY', keys]);
  });

  it('lets an override with different parameter names call super', async () => {
    @Injectable()
    class Renamed extends Orders {
      @Locked('order:<orderNumber>', { wait: 0 })
      override templateAbove(first: unknown, orderNumber: number): Promise<string> {
        return super.templateAbove(first, orderNumber);
      }
    }
    const otherApp = await boot({ providers: [Renamed] });
    const call = () => otherApp.get(Renamed).templateAbove(1, 7);
    expect(await callWhileHeldAndFree(otherApp, 'order:7', call)).toEqual(['LOCK_BUSY', 'order:7']);
    await otherApp.close();
  });
});
