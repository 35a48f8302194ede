// Each test imitates a future version of a library, in which a method that this package wraps has one more parameter.
// `test/package/docs/patches.spec.ts` checks the source of all wrappers.

import { jest } from '@jest/globals';
import { Controller, Injectable } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule } from '@nestjs/event-emitter';
import { MessagePattern, ServerKafka, ServerTCP } from '@nestjs/microservices';
import { Cron, ScheduleModule, SchedulerRegistry } from '@nestjs/schedule';
import { CronJob } from 'cron';
import { Locked } from 'nestjs-locked';
import { trackKafkaServer } from '../../../../lib/nest/messages/kafka.offsets.js';
import { trackRabbitServer } from '../../../../lib/nest/messages/rabbitmq.js';
import { boot, getResultOrCode } from '../../../support/nest/application.js';
import { IS_NESTJS_10 } from '../../../support/nestjs-version.js';
import { Channel, createRabbitEvent, Servers } from './servers.js';

type Methods = Record<string, (...args: unknown[]) => unknown>;

const EXTRA = Symbol('extra');

afterEach(() => void jest.restoreAllMocks());

/** Replaces the method, and returns a function that reads the arguments of its last call. */
function recordArguments(prototype: object, name: string): () => unknown[] | undefined {
  const spy = jest.spyOn(prototype as Methods, name).mockImplementation(() => undefined);
  return () => spy.mock.lastCall;
}

describe('a TCP server whose `dispatchMessage` needs a further argument', () => {
  const received: unknown[] = [];

  /** Adds the argument where NestJS calls the method, which is in front of any wrapper. */
  async function start(controller: new () => object): Promise<Servers> {
    const prototype = ServerTCP.prototype as unknown as Methods;
    const { dispatchMessage } = prototype;
    // NestJS 10 has no such method.
    if (!dispatchMessage) return await Servers.start({ controllers: [controller] });

    jest.spyOn(prototype, 'dispatchMessage').mockImplementation(function (this: unknown, ...args) {
      received.push(args[4]);
      return dispatchMessage.apply(this, args);
    });
    const servers = await Servers.start({ controllers: [controller] });
    const outermost = (servers.tcp as unknown as Methods)['dispatchMessage']!.bind(servers.tcp);
    Reflect.set(servers.tcp, 'dispatchMessage', (...args: unknown[]) => outermost(...args, EXTRA));
    return servers;
  }

  @Controller()
  class WithoutLock {
    @MessagePattern<string>('pay')
    pay(): string {
      return 'paid';
    }
  }

  @Controller()
  class WithLock {
    @MessagePattern<string>('pay')
    @Locked('order')
    async pay(): Promise<string> {
      return 'paid';
    }
  }

  it.each([WithoutLock, WithLock])('gets it for a request to %p', async (controller) => {
    const servers = await start(controller);
    const reply = await getResultOrCode(() => servers.request('pay'));
    await servers.close();

    expect(reply).toBe('paid');
    expect(received.splice(0)).toEqual(IS_NESTJS_10 ? [] : [EXTRA]);
  });
});

describe('a RabbitMQ server (an imitation)', () => {
  function createServer() {
    const handler = jest.fn();
    const methods = {
      close: jest.fn(),
      handleMessage: jest.fn(),
      handleEvent: jest.fn(),
      getHandlerByPattern: jest.fn((..._args: unknown[]) => handler),
    };
    const server = { ...methods, noAck: false, setupChannel: undefined };
    trackRabbitServer(server);
    return { server, methods, handler };
  }

  it.each([
    ['close', []],
    ['handleMessage', [createRabbitEvent('paid'), new Channel()]],
    ['handleEvent', ['paid', {}, {}]],
    ['getHandlerByPattern', ['paid']],
  ] as const)('gets a further argument of `%s`', async (name, known) => {
    const { server, methods } = createServer();
    await server[name](...known, EXTRA);

    expect(methods[name].mock.calls).toEqual([[...known, EXTRA]]);
  });

  it('passes a further argument to a handler', async () => {
    const { server, handler } = createServer();
    await server.getHandlerByPattern('paid')('data', {}, EXTRA);

    expect(handler.mock.calls).toEqual([['data', {}, EXTRA]]);
  });
});

it('a Kafka server gets a further argument of `handleMessage` (an imitated consumer)', async () => {
  const getArguments = recordArguments(ServerKafka.prototype, 'handleMessage');
  const server = Object.assign(new ServerKafka({}) as unknown as Methods, {
    client: { [Symbol('private:Kafka:offsets')]: { get: () => ({}) } },
    consumer: { events: {}, on: jest.fn(), commitOffsets: jest.fn() },
  });
  trackKafkaServer(server);
  await server['handleMessage']!('payload', EXTRA);

  expect(getArguments()).toEqual(['payload', EXTRA]);
});

it('an EventEmitter2 gets a further argument of `_on`', async () => {
  const app = await boot({ imports: [EventEmitterModule.forRoot()] });
  const getArguments = recordArguments(EventEmitter2.prototype, '_on');
  app.get<unknown, Methods>(EventEmitter2)['_on']!('paid', () => undefined, false, { async: true }, EXTRA);
  await app.close();

  expect(getArguments()).toEqual(['paid', expect.any(Function), false, { async: true }, EXTRA]);
});

describe('the scheduler of a locked job', () => {
  @Injectable()
  class Reports {
    @Cron('0 0 1 1 *', { name: 'report', waitForCompletion: true })
    @Locked('report', { once: 'tick' })
    async write(): Promise<void> {}
  }

  const start = () => boot({ imports: [ScheduleModule.forRoot()], providers: [Reports] });

  it.each(['start', 'fireOnTick'])('gets a further argument of `%s`', async (name) => {
    const getArguments = recordArguments(CronJob.prototype, name);
    const app = await start();
    const job = app.get(SchedulerRegistry).getCronJob('report');
    await (job as unknown as Methods)[name]!(EXTRA);
    await app.close();

    expect(getArguments()).toEqual([EXTRA]);
  });

  it('gets a further argument of `addCronJob`', async () => {
    const app = await start();
    const getArguments = recordArguments(SchedulerRegistry.prototype, 'addCronJob');
    app.get<unknown, Methods>(SchedulerRegistry)['addCronJob']!('other', 'job', EXTRA);
    await app.close();

    expect(getArguments()).toEqual(['other', 'job', EXTRA]);
  });
});
