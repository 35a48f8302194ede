// An interceptor inside `@UseLock` ends while the handler of a message is still running.
import { AsyncLocalStorage } from 'node:async_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { Controller, Module, type NestInterceptor, UseInterceptors } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import {
  ClientProxyFactory,
  Ctx,
  EventPattern,
  MessagePattern,
  type RmqContext,
  Transport,
} from '@nestjs/microservices';
import type { Channel, Message } from 'amqplib';
import { lastValueFrom, of, timeout } from 'rxjs';
import { currentLease, LockModule, LockService, UseLock, type UseLockOptions } from 'nestjs-locked';
import { Gate } from '../../support/gate.js';
import { until } from '../../support/nest/application.js';
import { untilLost } from '../../support/until-lost.js';
import { orders, TEST_TIMEOUT_MS } from './fleet.js';
import { useRabbitMq } from './rabbitmq.fixture.js';

jest.setTimeout(TEST_TIMEOUT_MS);
const rabbit = useRabbitMq();
const tenants = new AsyncLocalStorage<string>();

const withTenant: NestInterceptor = { intercept: (_context, next) => tenants.run('acme', () => next.handle()) };
const timeOut: NestInterceptor = {
  intercept: (_context, next) => next.handle().pipe(timeout({ first: 1, with: () => of('answered') })),
};
const answerEarly: NestInterceptor = {
  intercept(_context, next) {
    next.handle().subscribe();
    return of('answered');
  },
};

let stopConsumer: (() => Promise<void>) | undefined;
afterEach(() => stopConsumer?.());

async function startConsumer(
  inner: NestInterceptor[],
  work: () => Promise<unknown>,
  options?: UseLockOptions,
): Promise<void> {
  let channel: Channel | undefined;

  async function workAndAck(context: RmqContext): Promise<void> {
    await work();
    channel = context.getChannelRef() as Channel;
    channel.ack(context.getMessage() as Message);
  }

  @Controller()
  @UseInterceptors(withTenant)
  class Orders {
    @EventPattern('paid')
    @UseLock(() => 'order', options)
    @UseInterceptors(...inner)
    onPaid(@Ctx() context: RmqContext): Promise<void> {
      return workAndAck(context);
    }

    @MessagePattern('pay')
    @UseLock(() => 'order')
    @UseInterceptors(...inner)
    pay(@Ctx() context: RmqContext): Promise<void> {
      return workAndAck(context);
    }
  }

  const { redisUrl, name } = rabbit.test;
  @Module({ imports: [LockModule.forRoot({ backend: redisUrl, namespace: name })], controllers: [Orders] })
  class ConsumerModule {}

  const transportOptions = { ...rabbit.transportOptions(), noAck: false, prefetchCount: 10 };
  const app = await NestFactory.createMicroservice(ConsumerModule, {
    transport: Transport.RMQ,
    options: transportOptions,
    logger: false,
  });
  await app.listen();

  stopConsumer = async () => {
    stopConsumer = undefined;
    await app.get(LockService).using('order', () => undefined);
    // RabbitMQ replies after it has read the acks.
    await channel?.checkQueue(name);
    await app.close();
  };
}

describe.each([
  ['a timeout', timeOut],
  ['an early answer', answerEarly],
])('@UseLock on RabbitMQ, after %s', (_ending, interceptor) => {
  it('loses none of the increments of ten events, and leaves no event in the queue', async () => {
    let [count, endedCount] = [0, 0];
    await startConsumer([interceptor], async () => {
      // The wait outlasts the timeout, and lets the next handler start if the lock allows that.
      count = (await sleep(50, count)) + 1;
      endedCount++;
    });
    await rabbit.send(orders(10, () => ({})));
    await until(() => endedCount === 10);
    await stopConsumer?.();

    expect(count).toBe(10);
    expect(await rabbit.finish()).toMatchObject({ queued: 0, deadLettered: 0 });
  });

  it('replies to a request at once, and holds the lock until its handler has ended', async () => {
    const gate = new Gate();
    await startConsumer([interceptor], () => gate.pass());
    const client = ClientProxyFactory.create({ transport: Transport.RMQ, options: rabbit.transportOptions() });

    try {
      expect(await lastValueFrom(client.send('pay', {}))).toBe('answered');
      await gate.entered;
      await using lease = await rabbit.test.fleet.locks.tryAcquire('order');
      expect(lease?.key).toBeUndefined();
    } finally {
      gate.open();
      await client.close();
    }
  });
});

it('gives a handler with @UseLock the AsyncLocalStorage store of an outer interceptor', async () => {
  const seen: unknown[] = [];
  await startConsumer([], () => Promise.resolve(seen.push(tenants.getStore())));
  await rabbit.send([{ id: 0 }]);
  await until(() => seen.length > 0);
  expect(seen).toEqual(['acme']);
});

it('leaves no event unacked if its lease is lost while an interceptor runs', async () => {
  const outlastLease: NestInterceptor = {
    async intercept(_context, next) {
      await untilLost(currentLease('order'));
      return next.handle();
    },
  };
  const work = jest.fn(() => Promise.resolve());
  await startConsumer([outlastLease], work, { maxHold: 500 });
  await rabbit.send([{ id: 0 }]);
  await until(() => work.mock.calls.length > 0);
  await stopConsumer?.();
  expect(await rabbit.finish()).toMatchObject({ queued: 0, deadLettered: 0 });
});
