// The startup refuses a lock decorator that does not do what its author probably expects.

import { jest } from '@jest/globals';
import {
  applyDecorators,
  Controller,
  Get,
  Inject,
  Injectable,
  Logger,
  type ModuleMetadata,
  Optional,
  SetMetadata,
  type Type,
  UseGuards,
  UsePipes,
} from '@nestjs/common';
import { ExternalContextCreator } from '@nestjs/core';
import { Cron, Interval, ScheduleModule, Timeout } from '@nestjs/schedule';
import { Leader, Locked, type LockModuleOptions, memory, UseLock } from 'nestjs-locked';
import { captureWarnings } from '../../support/capture-warnings.js';
import { boot, callWhileHeldAndFree } from '../../support/nest/application.js';

const processWarnings = captureWarnings();

/** Starts an application, and returns the error of its startup, or else what it has logged about its methods. */
async function getStartupProblems(
  providers: Type[],
  backends: Pick<LockModuleOptions, 'backend' | 'backends'> = { backend: 'memory:' },
  imports: ModuleMetadata['imports'] = [ScheduleModule.forRoot()],
): Promise<string[]> {
  const spy = jest.spyOn(Logger.prototype, 'warn').mockImplementation(() => undefined);
  try {
    const presets = { patient: { wait: '1m' }, long: { lease: '1m' } } as const;
    const app = await boot({ imports, providers }, { ...backends, wait: '5s', presets });
    await app.close();
    return spy.mock.calls.map(([message]) => String(message)).filter((message) => message.startsWith('These'));
  } catch (error) {
    return [`Refused: ${(error as Error).message}`];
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
    ['`disabled: false`', [Locked('job'), Cron('0 3 * * *', { disabled: false })]],
    ['a `minHold` that ends within the wait', [Locked('job', { minHold: '1s', onBusy: 'skip' }), nightly]],
  ])('is refused with %s', async (_, decorators) => {
    expect(await getStartupProblems([defineWorker(...decorators)])).toEqual([
      expect.stringMatching(/^Refused: .*every instance runs them.*: Worker\.run\. .*`once: 'tick'`/),
    ]);
  });

  it.each([
    ["once: 'tick'", [Locked('job', { once: 'tick' }), nightly]],
    ['`wait` on the decorator', [Locked('job', { wait: '5s' }), nightly]],
    ['`wait` in a preset', [Locked('job', { preset: 'patient' }), nightly]],
    ['a `minHold` that outlasts the wait', [Locked('job', { minHold: '1m', onBusy: 'skip' }), nightly]],
    ['permits', [Locked('job', { permits: 2 }), nightly]],
    ['a @Timeout that replaces the schedule', [Locked('job'), nightly, Timeout(1_000)]],
    ['`disabled: true`', [Locked('job'), Cron('0 3 * * *', { disabled: true })]],
    ['@Interval instead', [Locked('job'), Interval(1_000)]],
  ])('starts with %s', async (_, decorators) => {
    expect(await getStartupProblems([defineWorker(...decorators)])).toEqual([]);
  });

  it.each([
    ['the option', memory({ singleProcess: true })],
    ['the URL', 'memory:?singleProcess=true'],
  ])('starts if %s of its backend declares a single process', async (_, backend) => {
    expect(await getStartupProblems([defineWorker(Locked('job'), nightly)], { backend })).toEqual([]);
  });

  it('follows the backend that the method names', async () => {
    const Worker = defineWorker(Locked('job', { backend: 'other' }), nightly);
    const [single, shared] = ['memory:?singleProcess=true', 'memory:'];

    expect(await getStartupProblems([Worker], { backends: { default: shared, other: single } })).toEqual([]);
    expect(await getStartupProblems([Worker], { backends: { default: single, other: shared } })).toHaveLength(1);
  });

  it.each([
    ['no ScheduleModule', [], 0],
    ['`cronJobs: false`', [ScheduleModule.forRoot({ cronJobs: false })], 0],
    ['`intervals: false`', [ScheduleModule.forRoot({ intervals: false })], 1],
  ])('is refused only where cron jobs run: %s', async (_, imports, count) => {
    expect(
      await getStartupProblems([defineWorker(Locked('job'), nightly)], { backend: 'memory:' }, imports),
    ).toHaveLength(count);
  });

  it('follows the override in a subclass', async () => {
    class Worker {
      @nightly
      @Locked('job')
      run(): Promise<void> {
        return Promise.resolve();
      }
    }
    class Inheriting extends Worker {}
    class Extending extends Worker {
      @nightly
      override run(): Promise<void> {
        return super.run();
      }
    }
    class Unscheduled extends Worker {
      override run(): Promise<void> {
        return super.run();
      }
    }
    class Corrected extends Worker {
      @nightly
      @Locked('other', { once: 'tick' })
      override run(): Promise<void> {
        return Promise.resolve();
      }
    }

    expect(await getStartupProblems([Inheriting, Extending, Unscheduled, Corrected])).toEqual([
      expect.stringMatching(/^Refused: .*: Inheriting\.run, Extending\.run\. /),
    ]);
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
  ])('is refused on %s', async (_, type) => {
    expect(await getStartupProblems([type])).toEqual([
      expect.stringMatching(/^Refused: .*run without the lock of their @UseLock.*: Worker\.run\. .*@Locked/),
    ]);
  });

  it("starts with a controller's helper, or for the handler of an unknown package", async () => {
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
    expect(await getStartupProblems([Orders, subscriber])).toEqual([]);
  });

  it('is refused on a class that has only the metadata of TypeScript, NestJS and this package', async () => {
    @Controller()
    @Injectable()
    @useLock
    @UseGuards({ canActivate: () => true })
    @UsePipes({ transform: (value: unknown) => value })
    class Worker {
      @Optional()
      @Inject('missing')
      readonly client: unknown;

      constructor(@Optional() @Inject('missing') readonly options: unknown) {}

      @Leader('worker')
      run(): Promise<void> {
        return Promise.resolve();
      }
    }

    expect(await getStartupProblems([Worker])).toEqual([expect.stringMatching(/^Refused: .*: Worker\.run\. /)]);
  });

  // These imitate a package that marks its handlers, and calls them through the interceptors of NestJS.
  describe.each<[string, (type: Type, name: string) => void]>([
    ['the class', (type, name) => Reflect.defineMetadata('handlers', [name], type)],
    ['the prototype', (type, name) => Reflect.defineMetadata(Symbol('handlers'), [name], type.prototype as object)],
    ['the property', (type, name) => Reflect.defineMetadata('handler', true, type.prototype as object, name)],
    ["the class's property", (type, name) => Reflect.defineMetadata('handler', true, type, name)],
  ])('with a handler that another package marks on %s', (_, mark) => {
    function defineSubscriber(name: string) {
      @Injectable()
      class Base {
        readonly arrow = (): string => this.method();

        method(): string {
          return 'done';
        }
      }
      mark(Base, name);

      @Injectable()
      @UseLock(() => 'order', { wait: 0 })
      class Subscriber extends Base {}
      return Subscriber;
    }

    it.each(['method', 'arrow'] as const)('locks the %s, and starts', async (name) => {
      const Subscriber = defineSubscriber(name);
      expect(await getStartupProblems([Subscriber])).toEqual([]);

      const app = await boot({ providers: [Subscriber] });
      const subscriber = app.get(Subscriber);
      const handler = app.get(ExternalContextCreator).create(subscriber, subscriber[name], name);
      const results = await callWhileHeldAndFree(app, 'order', handler);
      await app.close();
      expect(results).toEqual(['LOCK_BUSY', 'done']);
    });

    it('is still refused for an SQS handler', async () => {
      const Worker = lockClass(defineWorker(sqsMessageHandler));
      mark(Worker, 'run');
      expect(await getStartupProblems([Worker])).toEqual([expect.stringMatching(/^Refused: .*: Worker\.run\. /)]);
    });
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
