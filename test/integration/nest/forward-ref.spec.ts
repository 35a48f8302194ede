// NestJS provides a copy of an instance whose class uses forwardRef(), but callbacks from the constructor call the original.

import { EventEmitter } from 'node:events';
import { forwardRef, Inject, Injectable, type INestApplicationContext, type Provider, Scope } from '@nestjs/common';
import { DiscoveryService, ModuleRef, ModulesContainer } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { currentLease, Locked, LockModule, LockService } from 'nestjs-locked';
import { bindLocks, provideFakeLocks } from 'nestjs-locked/testing';
import { boot, callWhileHeldAndFree, getResultOrCode } from '../../support/nest/application.js';

describe('a service whose constructor uses forwardRef()', () => {
  const LOCKED = ['LOCK_BUSY', 'paid'];
  /** Shared by all applications. */
  const events = new EventEmitter();
  const applications: INestApplicationContext[] = [];

  @Injectable()
  class Payments {
    constructor(@Inject(forwardRef(() => Orders)) readonly orders: unknown) {}
  }

  @Injectable()
  class Orders {
    readonly onPaid = () => this.pay();

    constructor(
      @Inject(forwardRef(() => Payments)) readonly payments: unknown,
      @Inject(EventEmitter) readonly emitter: EventEmitter,
    ) {
      emitter.on('paid', (reply: (result: unknown) => void) => reply(this.pay()));
      emitter.emit('constructed', this.onPaid);
    }

    @Locked('order', { wait: 0 })
    pay(): Promise<string> {
      return Promise.resolve('paid');
    }
  }

  const common = [Orders, { provide: EventEmitter, useValue: events }];

  async function start(payments: Provider = Payments, ...others: Provider[]): Promise<INestApplicationContext> {
    const app = await boot({ providers: [...common, payments, ...others] });
    applications.push(app);
    return app;
  }

  const callArrow = (app: INestApplicationContext) => callWhileHeldAndFree(app, 'order', app.get(Orders).onPaid);

  afterEach(async () => {
    events.removeAllListeners();
    await Promise.all(applications.splice(0).map((app) => app.close()));
  });

  it('locks in an arrow property', async () => {
    expect(await callArrow(await start())).toEqual(LOCKED);
  });

  it('locks in a listener that the constructor has added', async () => {
    const emit = () => new Promise((resolve) => events.emit('paid', resolve));
    expect(await callWhileHeldAndFree(await start(), 'order', emit)).toEqual(LOCKED);
  });

  it.each([
    ['LockModule', () => ({ imports: [LockModule.forRoot({ backend: 'memory:' })], providers: [...common, Payments] })],
    ['fake locks', () => ({ providers: [...common, Payments, ...provideFakeLocks().providers] })],
  ])('locks in a testing module with %s, without init()', async (_, createMetadata) => {
    const app = await Test.createTestingModule(createMetadata()).compile();
    applications.push(app);
    expect(await callArrow(app)).toEqual(LOCKED);
  });

  it('locks in its own application if two are running', async () => {
    const first = await start();
    const second = await start();
    expect(await callArrow(first)).toEqual(LOCKED);
    expect(await callArrow(second)).toEqual(LOCKED);
  });

  it.each<[string, (running: INestApplicationContext) => Provider]>([
    ['its own dependency', () => Payments],
    ['a dependency from that application', (running) => ({ provide: Payments, useValue: running.get(Payments) })],
    [
      'the same, from a factory',
      (running) => ({ provide: Payments, useFactory: (): unknown => running.get(Payments) }),
    ],
  ])('does not lock in a running application while another starts with %s', async (_, providePayments) => {
    const running = await start();
    let result: unknown;
    events.once('constructed', (onPaid: () => unknown) => {
      result = getResultOrCode(onPaid);
    });
    await start(providePayments(running));
    expect(await result).toBe('LOCK_NOT_BOUND');
  });

  it('does not lock in another application after its own has closed', async () => {
    const closed = await boot({ providers: [...common, Payments] });
    const { onPaid } = closed.get(Orders);
    await closed.close();
    await start();
    expect(await getResultOrCode(onPaid)).toBe('LOCK_SHUTDOWN');
  });

  it('does not bind an instance from `new`, even with the dependencies of a running application', async () => {
    const app = await start();
    await expect(new Orders(app.get(Payments), events).onPaid()).rejects.toThrow(/not created by .* forwardRef\(\)/);
  });

  it("locks in its own application if all its dependencies are another application's", async () => {
    const first = await start();
    expect(await callArrow(await start({ provide: Payments, useValue: first.get(Payments) }))).toEqual(LOCKED);
  });

  it.each([
    ['request', Scope.REQUEST],
    ['transient', Scope.TRANSIENT],
  ])('locks in the scope %s', async (_, scope) => {
    const app = await start({ provide: Payments, useValue: {} }, { provide: 'scoped', useClass: Orders, scope });
    const { onPaid } = await app.resolve<Orders>('scoped');
    expect(await callWhileHeldAndFree(app, 'order', onPaid)).toEqual(LOCKED);
  });

  describe('with a key and permits that depend on the instance', () => {
    @Injectable()
    class Exports {
      region = 'us';
      limit = 2;
      readonly onRequest = (change = {}) => Object.assign(this, change).run();

      constructor(@Inject(forwardRef(() => Payments)) readonly payments: unknown) {}

      @Locked(
        function (this: Exports) {
          return this.region;
        },
        {
          permits(this: Exports) {
            return this.limit;
          },
        },
      )
      run(): Promise<string> {
        return Promise.resolve(currentLease().key);
      }
    }

    it('locks while the original and the copy agree', async () => {
      const app = await start(Payments, Exports);
      expect(await app.get(Exports).onRequest()).toBe('us');
    });

    it.each<object>([{ region: 'eu' }, { limit: 3 }])('refuses the call if only one of them has %j', async (change) => {
      const withChangedOriginal = (await start(Payments, Exports)).get(Exports);
      await expect(withChangedOriginal.onRequest(change)).rejects.toThrow(/ambiguous.*forwardRef\(\)/);

      const changedCopy = Object.assign((await start(Payments, Exports)).get(Exports), change);
      expect(await getResultOrCode(changedCopy.onRequest)).toBe('LOCK_NOT_BOUND');
      expect(await changedCopy.run()).toBe(changedCopy.region);
    });

    it('ignores the copy if the constructor has bound the original', async () => {
      class BoundExports extends Exports {
        readonly bound: unknown = bindLocks(this);
      }
      const app = await start(Payments, BoundExports);
      expect(await app.get(BoundExports).onRequest({ region: 'eu' })).toBe('eu');
    });
  });

  it('leaves the class of its provider as it was, and reports the error of its constructor', async () => {
    const providers = new DiscoveryService((await start()).get(ModulesContainer)).getProviders();
    expect(providers.find(({ token }) => token === Orders)?.metatype).toBe(Orders);

    events.once('constructed', () => {
      throw new Error('The constructor failed.');
    });
    // In a cycle, NestJS 10 overflows its stack after a constructor has failed.
    const payments = { provide: Payments, useValue: {} };
    const testing = Test.createTestingModule({ providers: [...common, payments, ...provideFakeLocks().providers] });
    await expect(testing.compile()).rejects.toThrow('The constructor failed.');
  });
});

it('starts with LockModule if a test replaces ModuleRef with a mock that has no injector', async () => {
  const builder = Test.createTestingModule({ imports: [LockModule.forRoot({ backend: 'memory:' })] });
  const app = await builder.overrideProvider(ModuleRef).useValue({}).compile();

  expect(await app.get(LockService).using('order', () => 'paid')).toBe('paid');
  await app.close();
});
