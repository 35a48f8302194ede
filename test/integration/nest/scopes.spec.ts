import { Controller, Get, Injectable, Param, Scope } from '@nestjs/common';
import { REQUEST } from '@nestjs/core';
import request from 'supertest';
import { currentLease, Locked, LockNotBoundError } from 'nestjs-locked';
import { applyInstrument, boot, callWhileHeldAndFree, serve } from '../../support/nest/application.js';

@Injectable()
class Orders {
  @Locked('order:<id>', { wait: 0 })
  pay(id: string): Promise<string> {
    return Promise.resolve(`${currentLease().key} paid by ${this.constructor.name}${id.slice(99)}`);
  }

  payFromInside(id: string): Promise<string> {
    return this.pay(id);
  }
}

@Injectable()
class Inherits extends Orders {}

@Injectable()
class Overrides extends Orders {
  @Locked('order:<id>', { wait: 0 })
  override async pay(id: string): Promise<string> {
    return `${await super.pay(id)} and super`;
  }
}

@Injectable()
class UnlockedOverride extends Orders {
  override async pay(id: string): Promise<string> {
    return `${await super.pay(id)} below`;
  }
}

abstract class Base {
  abstract readonly kind: string;

  @Locked(({ id }: { id: string }) => `order:${id}`, { wait: 0 })
  async handle(_order: { id: string }): Promise<string> {
    return `${this.kind} under ${currentLease().key}`;
  }
}

@Injectable()
class Concrete extends Base {
  readonly kind = 'concrete';
}

@Injectable({ scope: Scope.REQUEST })
class PerRequest extends Orders {}

@Injectable({ scope: Scope.TRANSIENT })
class Transient extends Orders {}

@Injectable()
class Outer {
  constructor(private readonly transient: Transient) {}

  pay(id: string): Promise<string> {
    return this.transient.pay(id);
  }
}

describe('@Locked on providers', () => {
  it.each([
    ['a singleton', Orders, 'Orders'],
    ['an inherited method', Inherits, 'Inherits'],
    ['a locked override that calls super, with the same lease', Overrides, 'Overrides and super'],
    ['the super call of an override that is not locked', UnlockedOverride, 'UnlockedOverride below'],
  ])('locks %s', async (_, service, payer) => {
    const app = await boot({ providers: [service] });
    const { pay } = { pay: () => app.get<Orders>(service).pay('7') };
    expect(await callWhileHeldAndFree(app, 'order:7', pay)).toEqual(['LOCK_BUSY', `order:7 paid by ${payer}`]);
    await app.close();
  });

  it('locks a call from inside the class', async () => {
    const app = await boot({ providers: [Orders] });
    const call = () => app.get(Orders).payFromInside('7');
    expect(await callWhileHeldAndFree(app, 'order:7', call)).toEqual(['LOCK_BUSY', 'order:7 paid by Orders']);
    await app.close();
  });

  it('locks a method of an abstract base class that is not a provider', async () => {
    const app = await boot({ providers: [Concrete] });
    const call = () => app.get(Concrete).handle({ id: '7' });
    expect(await callWhileHeldAndFree(app, 'order:7', call)).toEqual(['LOCK_BUSY', 'concrete under order:7']);
    await app.close();
  });

  it.each([
    ['request-scoped', PerRequest],
    ['transient', Transient],
  ])('locks every instance of a %s provider', async (_, service) => {
    const app = await boot({ providers: [service] });
    const [one, two] = [await app.resolve(service), await app.resolve(service)];
    expect(one).not.toBe(two);
    for (const instance of [one, two]) {
      const held = await callWhileHeldAndFree(app, 'order:7', () => instance.pay('7'));
      expect(held).toEqual(['LOCK_BUSY', `order:7 paid by ${service.name}`]);
    }
    await app.close();
  });

  it('locks a transient provider that is injected into a singleton', async () => {
    const app = await boot({ providers: [Transient, Outer] });
    const call = () => app.get(Outer).pay('7');
    expect(await callWhileHeldAndFree(app, 'order:7', call)).toEqual(['LOCK_BUSY', 'order:7 paid by Transient']);
    await app.close();
  });

  it.each([
    ['useFactory', { useFactory: () => Promise.resolve(new Orders()) }],
    ['useValue', { useValue: new Orders() }],
    ['useClass', { useClass: Inherits }],
  ])('locks a provider registered with %s', async (_, provider) => {
    const app = await boot({ providers: [{ provide: 'orders', ...provider }] });
    const call = () => app.get<Orders>('orders').pay('7');
    expect(await callWhileHeldAndFree(app, 'order:7', call)).toEqual([
      'LOCK_BUSY',
      expect.stringContaining('order:7 paid'),
    ]);
    await app.close();
  });

  it('binds a useValue instance to one application after another, but not to two concurrently', async () => {
    const metadata = { providers: [{ provide: Orders, useValue: new Orders() }] };
    const first = await boot(metadata);
    await expect(boot(metadata)).rejects.toThrow(
      /Orders.pay is @Locked, but .* already bound to another running application/,
    );
    await first.close();
    const second = await boot(metadata);
    expect(await second.get(Orders).pay('7')).toContain('order:7');
    await second.close();
  });

  it('rejects a frozen instance at startup', async () => {
    const useValue = Object.freeze(new Orders());
    await expect(boot({ providers: [{ provide: Orders, useValue }] })).rejects.toThrow(/Orders.pay .* is frozen/);
  });
});

describe('@Locked on the instances of a scoped factory', () => {
  const LOCKED = ['LOCK_BUSY', 'order:7 paid by Orders'];

  it.each([
    ['is request-scoped', { scope: Scope.REQUEST, useFactory: () => new Orders() }],
    ['is async', { scope: Scope.REQUEST, useFactory: () => Promise.resolve(new Orders()) }],
    ['is transient', { scope: Scope.TRANSIENT, useFactory: () => new Orders() }],
    ['injects a request-scoped provider', { inject: [PerRequest], useFactory: () => new Orders() }],
  ])('locks each of them if the factory %s', async (_, provider) => {
    const app = await boot({ providers: [PerRequest, { provide: 'orders', ...provider }] });
    const instances = [await app.resolve<Orders>('orders'), await app.resolve<Orders>('orders')];
    expect(instances[0]).not.toBe(instances[1]);
    for (const orders of instances) {
      expect(await callWhileHeldAndFree(app, 'order:7', () => orders.pay('7'))).toEqual(LOCKED);
    }
    await app.close();
  });

  it('locks a transient one in the onModuleInit() of the singleton that it is injected into', async () => {
    @Injectable()
    class Starter extends Outer {
      result: string | undefined;

      async onModuleInit(): Promise<void> {
        this.result = await this.pay('7');
      }
    }

    const provider = { provide: Transient, scope: Scope.TRANSIENT, useFactory: () => new Orders() };
    const app = await boot({ providers: [provider, Starter] });
    expect(app.get(Starter).result).toBe(LOCKED[1]);
    await app.close();
  });

  it('locks one that a controller gets for each HTTP request', async () => {
    @Controller()
    class Checkout {
      constructor(private readonly orders: Orders) {}

      @Get()
      pay(): Promise<string> {
        return this.orders.pay('7');
      }
    }

    const provider = { provide: Orders, inject: [REQUEST], useFactory: () => new Orders() };
    const app = await serve({ providers: [provider], controllers: [Checkout] });
    const call = async () => (await request(app.getHttpServer()).get('/')).status;
    expect(await callWhileHeldAndFree(app, 'order:7', call)).toEqual([409, 200]);
    await app.close();
  });

  it('binds a cached instance to one application after another', async () => {
    const cached = new Orders();
    for (let round = 0; round < 2; round++) {
      const app = await boot({ providers: [{ provide: Orders, scope: Scope.REQUEST, useFactory: () => cached }] });
      expect(await (await app.resolve(Orders)).pay('7')).toBe(LOCKED[1]);
      await app.close();
    }
  });

  it.each([null, 7, Object.create(null), new Map()])('leaves the result %p as it is', async (result: unknown) => {
    const other = { provide: 'other', scope: Scope.REQUEST, useFactory: () => result };
    const consumer = { provide: 'consumer', inject: ['other'], useFactory: (value: unknown) => ({ value }) };
    const app = await boot({ providers: [other, consumer] });
    const { value } = await app.resolve<{ value: unknown }>('consumer');
    // Only an instrument such as @nestjs/observe may replace the result, with a Proxy.
    expect([value, value === result]).toEqual([result, applyInstrument(result) === result]);
    expect(Object.getOwnPropertySymbols(Object(result))).toEqual([]);
    await app.close();
  });

  it('throws instead of running unlocked in a frozen one', async () => {
    const provider = { provide: 'orders', scope: Scope.REQUEST, useFactory: () => Object.freeze(new Orders()) };
    const app = await boot({ providers: [provider] });
    await expect((await app.resolve<Orders>('orders')).pay('7')).rejects.toThrow(LockNotBoundError);
    await app.close();
  });
});

describe('@Locked on controllers', () => {
  it.each([['singleton', Scope.DEFAULT] as const, ['request-scoped', Scope.REQUEST] as const])(
    'locks a route of a %s controller',
    async (_, scope) => {
      @Controller({ path: 'orders', scope })
      class OrdersController {
        @Get(':id')
        @Locked('order:<id>', { wait: 0 })
        pay(@Param('id') id: string): Promise<string> {
          return Promise.resolve(currentLease().key + id.slice(99));
        }
      }
      const app = await serve({ controllers: [OrdersController] });
      const call = async () => (await request(app.getHttpServer()).get('/orders/7')).text;
      const [held, free] = await callWhileHeldAndFree(app, 'order:7', call);
      expect(held).toContain('LOCK_BUSY');
      expect(free).toBe('order:7');
      await app.close();
    },
  );
});
