// The startup warns about a lock decorator that does not do what its author probably expects.

import { jest } from '@jest/globals';
import { applyDecorators, Controller, Get, Injectable, Logger, SetMetadata, type Type } from '@nestjs/common';
import { Cron, Interval, Timeout } from '@nestjs/schedule';
import { Locked, UseLock } from 'nestjs-locked';
import { captureWarnings } from '../../support/capture-warnings.js';
import { boot, callWhileHeldAndFree } from '../../support/nest/application.js';

const processWarnings = captureWarnings();

/** Starts a strict application, and returns what it has logged about its methods. */
async function getStartupWarnings(...providers: Type[]): Promise<string[]> {
  const spy = jest.spyOn(Logger.prototype, 'warn').mockImplementation(() => undefined);
  try {
    const presets = { patient: { wait: '1m' }, long: { lease: '1m' } } as const;
    const app = await boot({ providers }, { backend: 'memory:', strict: true, wait: '5s', presets });
    await app.close();
    return spy.mock.calls.map(([message]) => String(message)).filter((message) => message.startsWith('These'));
  } finally {
    spy.mockRestore();
  }
}

/** Applies the decorators in the order of the arguments. */
function defineWorker(...decorators: unknown[]) {
  @Injectable()
  class Worker {
    @applyDecorators(...(decorators as MethodDecorator[]))
    run(): Promise<string> {
      return Promise.resolve('done');
    }
  }
  return Worker;
}

describe('@Cron with a plain @Locked', () => {
  const nightly = Cron('0 3 * * *');

  it.each([
    ['no options', [Locked('job'), nightly]],
    ['@Locked on top', [nightly, Locked('job')]],
    ["onBusy: 'skip', which waits first", [Locked('job', { onBusy: 'skip' }), nightly]],
    ['a preset without `wait`', [Locked('job', { preset: 'long' }), nightly]],
    ['a `minHold` that ends within the wait', [Locked('job', { minHold: '1s', onBusy: 'skip' }), nightly]],
  ])('causes one warning with %s', async (_, decorators) => {
    expect(await getStartupWarnings(defineWorker(...decorators))).toEqual([
      expect.stringMatching(/every instance runs them.*: Worker\.run\. .*`once: 'tick'`/),
    ]);
  });

  it.each([
    ["once: 'tick'", [Locked('job', { once: 'tick' }), nightly]],
    ['`wait` on the decorator', [Locked('job', { wait: '5s' }), nightly]],
    ['`wait` in a preset', [Locked('job', { preset: 'patient' }), nightly]],
    ['a `minHold` that outlasts the wait', [Locked('job', { minHold: '1m', onBusy: 'skip' }), nightly]],
    ['permits', [Locked('job', { permits: 2 }), nightly]],
    ['a @Timeout that replaces the schedule', [Locked('job'), nightly, Timeout(1_000)]],
    ['@Interval instead', [Locked('job'), Interval(1_000)]],
  ])('causes no warning with %s', async (_, decorators) => {
    expect(await getStartupWarnings(defineWorker(...decorators))).toEqual([]);
  });
});

describe('@UseLock where no interceptor runs', () => {
  const useLock = UseLock(() => 'order');
  // These imitate the decorators of @ssut/nestjs-sqs 3, which only set this metadata.
  const sqsMessageHandler = SetMetadata(Symbol.for('SQS_CONSUMER_METHOD'), { name: 'orders' });
  const sqsEventHandler = SetMetadata(Symbol.for('SQS_CONSUMER_EVENT_HANDLER'), { name: 'orders', eventName: 'error' });

  function lockClass(type: Type): Type {
    useLock(type);
    return type;
  }

  it.each([
    ['an SQS message handler', defineWorker(useLock, sqsMessageHandler)],
    ['an SQS event handler', defineWorker(sqsEventHandler, useLock)],
    ['the class of an SQS handler', lockClass(defineWorker(sqsMessageHandler))],
    ['a service class', lockClass(defineWorker())],
  ])('causes one warning on %s', async (_, type) => {
    expect(await getStartupWarnings(type)).toEqual([
      expect.stringMatching(/run without the lock of their @UseLock.*: Worker\.run\. .*@Locked/),
    ]);
    expect(processWarnings).toHaveLength(1);
  });

  it("causes no warning for a controller's helper, or for the handler of an unknown package", async () => {
    @Controller()
    @useLock
    class Orders {
      @Get()
      list(): string {
        return this.format();
      }

      format(): string {
        return 'orders';
      }
    }
    const subscriber = lockClass(defineWorker(SetMetadata('listeners', ['order'])));
    expect(await getStartupWarnings(Orders, subscriber)).toEqual([]);
  });

  it('is cured by @Locked', async () => {
    const Worker = defineWorker(Locked('order', { wait: 0 }), sqsMessageHandler);
    const app = await boot({ providers: [Worker] });
    const results = await callWhileHeldAndFree(app, 'order', () => app.get(Worker).run());
    await app.close();
    expect(results).toEqual(['LOCK_BUSY', 'done']);
    expect(processWarnings).toEqual([]);
  });
});
