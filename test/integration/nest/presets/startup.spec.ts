import { Controller, Scope } from '@nestjs/common';
import { OnEvent } from '@nestjs/event-emitter';
import { EventPattern, MessagePattern } from '@nestjs/microservices';
import { Locked, type LockModuleOptions, LockOptionsError, UseLock } from 'nestjs-locked';
import { callWhileHeldAndFree } from '../../../support/nest/application.js';
import { IS_NESTJS_10, NO_SERVER_LIST } from '../../../support/nestjs-version.js';
import { Carts, HangingJob, NO_WAIT, Orders, useApplications } from './fixtures.js';

const { start, warnings } = useApplications();
const VERSION_WARNINGS: unknown[] = IS_NESTJS_10 ? [expect.stringMatching(NO_SERVER_LIST)] : [];

describe('an unknown preset', () => {
  class Subclass extends Orders {}

  it.each([
    ['Orders.pay', { providers: [Orders] }],
    ['Subclass.pay', { providers: [{ provide: Orders, useClass: Subclass, scope: Scope.REQUEST }] }],
    ['Carts.show', { controllers: [Carts] }],
    ['HangingJob.run', { providers: [HangingJob] }],
  ])('of %s fails the startup, which lists the known ones', async (method, metadata) => {
    const starting = start({ presets: { quick: {}, slow: {} } }, metadata);
    await expect(starting).rejects.toBeInstanceOf(LockOptionsError);
    await expect(starting).rejects.toMatchObject({
      message: `Option \`preset\` of ${method} is 'checkout', but LockModule has no preset with that name. Add it to \`presets\`, or use one of: quick, slow.`,
    });
  });

  it('fails the startup of a module without presets', async () => {
    await expect(start({ presets: undefined })).rejects.toThrow("is 'checkout', but LockModule has no presets.");
  });

  it('fails the definition of the class if it is not a string', () => {
    const decorate = UseLock(() => 'order', { preset: { wait: 0 } as never });
    expect(() => decorate(class Invalid extends Carts {})).toThrow(
      '@UseLock on Invalid: Option `preset` must be a string.',
    );
  });
});

describe('invalid presets fail the startup, even if no method uses them', () => {
  it.each([
    [{ maxHold: undefined }, '.maxHold` is undefined. If it comes from an environment variable'],
    [{ maxHold: '30' }, '.maxHold` '],
    [{ maxHold: '' }, '.maxHold` '],
    [{ maxHold: false }, '.maxHold` must be a number'],
    [{ wait: null }, '.wait` must be a number'],
    [{ wait: NaN }, '.wait` must be a number'],
    [{ lease: 10 }, '.lease` must be between 150ms and 1d'],
    [{ minHold: '2s', maxHold: '1s' }, '.minHold` must not be longer than `maxHold`'],
    [{ namespace: 'shop' }, '.namespace` is unknown here. Valid options: wait, lease, minHold, maxHold, warnAfter.'],
    [{ onBusy: 'skip' }, '.onBusy` is unknown here'],
    [undefined, '` is undefined'],
    ['30s', '` must be an object'],
    [Promise.resolve({ wait: 0 }), '` must be an object'],
  ])('the preset %p', async (checkout, problem) => {
    const starting = start({ presets: { checkout } } as LockModuleOptions, {});
    await expect(starting).rejects.toBeInstanceOf(LockOptionsError);
    await expect(starting).rejects.toThrow(`Option \`presets.checkout${problem}`);
  });

  it.each([[null], [[]], [new Map()]])('the option %p', async (presets) => {
    await expect(start({ presets: presets as never }, {})).rejects.toThrow('Option `presets` must be an object');
  });

  it('presets in an entry of backends', async () => {
    const backends = { default: { backend: 'memory:', ...NO_WAIT } };
    await expect(start({ backends }, {})).rejects.toThrow('Option `backends.default.presets` is not allowed.');
  });
});

describe("a preset's minHold", () => {
  const presets = { checkout: { minHold: '1h' } };

  it("fails the startup if it exceeds the module's maxHold", async () => {
    await expect(start({ presets, maxHold: '1s' })).rejects.toThrow('@Locked on Orders.pay: Option `minHold` must not');
  });

  it('causes a warning if it outlasts the interval of a schedule', async () => {
    await start({ presets }, { providers: [HangingJob] });
    expect(warnings).toEqual([expect.stringContaining('HangingJob.run (minHold 3600000 ms')]);
  });
});

describe('event handlers', () => {
  @Controller()
  class Consumer {
    @EventPattern('paid')
    @Locked('order', { preset: 'checkout' })
    async onPaid(_id: unknown): Promise<void> {}

    @EventPattern('sent')
    @UseLock(() => 'order', { preset: 'checkout' })
    async onSent(_id: unknown): Promise<void> {}

    @OnEvent('local')
    @Locked('order', { preset: 'checkout' })
    async onLocal(): Promise<void> {}

    @EventPattern('viewed')
    @Locked('order', { preset: 'checkout', wait: 0 })
    async withOwnWait(_id: unknown): Promise<void> {}

    @MessagePattern('cancel')
    @Locked('order', { preset: 'checkout' })
    async onRequest(): Promise<void> {}
  }

  it('cause one warning if they take wait from a preset, and start under strict', async () => {
    await start({ ...NO_WAIT, strict: true }, { controllers: [Consumer] });
    expect(warnings).toEqual([
      expect.stringContaining('These event handlers take `wait` from a preset'),
      ...VERSION_WARNINGS,
    ]);
    expect(String(warnings[0]).match(/(?<=Consumer\.)\w+/g)).toEqual(['onPaid', 'onSent', 'onLocal']);
  });

  it('cause no warning if the preset has no wait', async () => {
    await start({ wait: '1s', presets: { checkout: { maxHold: '1s' } } }, { controllers: [Consumer] });
    expect(warnings).toEqual(VERSION_WARNINGS);
  });
});

it("a preset has the values of its class's getters", async () => {
  class CheckoutTimes {
    get wait(): number {
      return 0;
    }
  }
  const app = await start({ wait: 10, presets: { checkout: new CheckoutTimes() } });
  expect(await callWhileHeldAndFree(app, 'order', () => app.get(Orders).pay())).toEqual(['LOCK_BUSY', 'paid']);
});
