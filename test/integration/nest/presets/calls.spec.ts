import { jest } from '@jest/globals';
import { Controller, Get, Injectable, Scope } from '@nestjs/common';
import { ClientProxyFactory, EventPattern, Transport } from '@nestjs/microservices';
import { Interval } from '@nestjs/schedule';
import { lockChannels, Locked, type LockedOptions, type LockModuleOptions, LockService, UseLock } from 'nestjs-locked';
import { bindLocks, provideFakeLocks } from 'nestjs-locked/testing';
import { lastValueFrom } from 'rxjs';
import { CallRunner } from '../../../../lib/core/call/call-runner.js';
import { PresetRule } from '../../../../lib/nest/metadata/preset.rule.js';
import { callWhileHeldAndFree, until } from '../../../support/nest/application.js';
import { subscribeTo } from '../../../support/subscribe-to.js';
import { freePorts } from '../../../support/free-ports.js';
import { Carts, HangingJob, NO_WAIT, Orders, useApplications } from './fixtures.js';

const { start, startModule } = useApplications();

describe('the settings of a call', () => {
  const TIMES = { wait: '1s', lease: '20s', minHold: 3, maxHold: '1m', warnAfter: '5s' } as const;
  const presets = { checkout: TIMES };

  async function getSettings(options: LockedOptions<'throw', [], void, []>, moduleOptions: LockModuleOptions) {
    class Service {
      @Locked('order', options)
      async pay(): Promise<void> {}
    }
    const app = await start(moduleOptions, { providers: [Service] });
    const run = jest.spyOn(CallRunner.prototype, 'run').mockClear();
    await app.get(Service).pay();
    return run.mock.lastCall?.[1];
  }

  it('equal those of a decorator that has the same times', async () => {
    const settings = await getSettings({ preset: 'checkout' }, { presets });
    expect(settings).toMatchObject({
      waitMs: 1_000,
      leaseMs: 20_000,
      minHoldMs: 3,
      maxHoldMs: 60_000,
      warnAfterMs: 5_000,
    });
    expect(settings).toEqual(await getSettings(TIMES, {}));
  });

  it("have the decorator's own options, unless they are undefined", async () => {
    const options = { preset: 'checkout', wait: 0, warnAfter: false, maxHold: undefined } as const;
    expect(await getSettings(options, { presets })).toMatchObject({
      waitMs: 0,
      warnAfterMs: Infinity,
      maxHoldMs: 60_000,
    });
  });

  it('have the preset before the defaults of a named backend and of the module', async () => {
    const moduleOptions = {
      backends: { default: 'memory:', other: { backend: 'memory:', wait: 5, lease: '30s' } },
      warnAfter: '2s',
      presets: { checkout: { wait: 7, warnAfter: false } },
    } as const;
    const settings = await getSettings({ preset: 'checkout', backend: 'other' }, moduleOptions);
    expect(settings).toMatchObject({ waitMs: 7, leaseMs: 30_000, warnAfterMs: Infinity });
  });

  it('have nothing from a preset that the decorator does not name', async () => {
    expect(await getSettings({}, { presets })).toMatchObject({ waitMs: 15_000, maxHoldMs: Infinity });
  });

  it('are resolved at startup, and not by the call', async () => {
    const getTimes = jest.spyOn(PresetRule.prototype, 'getTimes');
    const app = await start({ presets });
    expect(getTimes).toHaveBeenCalled();
    getTimes.mockClear();
    await app.get(Orders).pay();
    expect(getTimes).not.toHaveBeenCalled();
  });
});

describe('a preset applies', () => {
  class Subclass extends Orders {}

  it.each([
    ['an inherited method', { provide: Orders, useClass: Subclass }],
    ['a request-scoped provider', { provide: Orders, useClass: Orders, scope: Scope.REQUEST }],
    ['an instance from a factory', { provide: Orders, useFactory: () => new Orders() }],
  ])('to %s', async (_, provider) => {
    const app = await start(NO_WAIT, { providers: [provider] });
    const orders = await app.resolve(Orders);
    expect(await callWhileHeldAndFree(app, 'order', () => orders.pay())).toEqual(['LOCK_BUSY', 'paid']);
  });

  @Controller()
  @UseLock(() => 'order', { preset: 'checkout' })
  class LockedCarts {
    @Get()
    show(): void {}
  }

  it.each([
    ['a method', Carts],
    ['a class', LockedCarts],
  ])('to @UseLock on %s', async (_, controller) => {
    const app = await start(NO_WAIT, { controllers: [controller] });
    const getStatus = async () => (await fetch(await app.getUrl())).status;
    expect(await callWhileHeldAndFree(app, 'order', getStatus)).toEqual([409, 200]);
  });

  it('to a job, which ignores its wait', async () => {
    const app = await start({ presets: { checkout: { wait: 0, maxHold: 20 } } }, { providers: [HangingJob] });
    await app.get(HangingJob).run();
    expect(app.get(HangingJob).loss).toMatchObject({ code: 'LOCK_LOST', reason: 'maxHold' });
  });

  it('to an event, which would otherwise wait without a limit', async () => {
    @Controller()
    class Consumer {
      @EventPattern('paid')
      @Locked('order', { preset: 'checkout' })
      async onPaid(_id: unknown): Promise<void> {}
    }
    const app = await start({ presets: { checkout: { wait: 20 } } }, { controllers: [Consumer] });
    const host = '127.0.0.1';
    const [port = 0] = await freePorts(1);
    app.connectMicroservice({ transport: Transport.TCP, options: { host, port } });
    await app.startAllMicroservices();
    const client = ClientProxyFactory.create({ transport: Transport.TCP, options: { host, port } });
    const held = await app.get(LockService).acquire('order');
    const dropped: unknown[] = [];
    const unsubscribe = subscribeTo(lockChannels.dropped, ({ error }) => dropped.push(error));
    try {
      await lastValueFrom(client.emit('paid', 7));
      await until(() => dropped.length > 0);
    } finally {
      unsubscribe();
      await held.release();
      await client.close();
    }
    expect(dropped).toMatchObject([{ code: 'LOCK_TIMEOUT' }]);
  });
});

it('LockService refuses a preset', async () => {
  const locks = (await start(NO_WAIT)).get(LockService);
  // @ts-expect-error Only the decorators have this option.
  await expect(locks.acquire('order', { preset: 'checkout' })).rejects.toThrow('Option `preset` is unknown here.');
});

describe('fake locks ignore the preset', () => {
  it('of @Locked and @UseLock', async () => {
    const fake = provideFakeLocks();
    const app = await startModule({ providers: [Orders, ...fake.providers], controllers: [Carts] });
    expect(await app.get(Orders).pay()).toBe('paid');
    expect((await fetch(await app.getUrl())).status).toBe(200);
    expect(fake.keys).toEqual(['order', 'order']);
  });

  it('of a job on a named backend, which runs once for two calls in one tick', async () => {
    @Injectable()
    class Job {
      runs = 0;

      @Interval(86_400_000)
      @Locked('job', { once: 'tick', preset: 'checkout', backend: 'other' })
      async run(): Promise<void> {
        this.runs++;
      }
    }
    jest.useFakeTimers({ now: new Date('2026-01-01T12:00:00Z'), advanceTimers: true });
    try {
      const job = bindLocks(new Job(), provideFakeLocks('other'));
      await job.run();
      await job.run();
      expect(job.runs).toBe(1);
    } finally {
      jest.useRealTimers();
    }
  });
});
