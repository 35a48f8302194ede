import { AsyncLocalStorage } from 'node:async_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { Controller, type INestMicroservice, Logger, Module, UseGuards, UseInterceptors } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { type ClientProxy, ClientProxyFactory, EventPattern, MessagePattern, Transport } from '@nestjs/microservices';
import { Locked, LockModule, LockService, memory } from 'nestjs-locked';
import { firstValueFrom, timeout } from 'rxjs';
import { trackTcpServer } from '../../../lib/nest/messages/tcp.js';
import { freePorts } from '../../support/free-ports.js';
import { Gate } from '../../support/gate.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { IS_NESTJS_10 } from '../../support/nestjs-version.js';

const tenant = new AsyncLocalStorage<string>();
let slowGuard: Gate;

@Controller()
class Orders {
  readonly gate = new Gate();
  readonly started: string[] = [];

  @EventPattern('paid')
  @UseInterceptors({ intercept: (_context, next) => tenant.run('sender', () => next.handle()) })
  @Locked('order:<0>')
  async onPaid(order: string): Promise<void> {
    this.started.push(order);
    await this.gate.pass();
  }

  @EventPattern('late')
  @UseGuards({ canActivate: () => slowGuard.pass().then(() => true) })
  @Locked('order:<0>')
  async onLate(_order: string): Promise<void> {}

  async onApplicationShutdown(): Promise<void> {
    slowGuard.open();
    await sleep(10);
  }

  @MessagePattern<string>('tenant')
  getTenant(): string {
    return tenant.getStore() ?? 'none';
  }
}

describe('TCP events that wait for a lock', () => {
  let app: INestMicroservice;
  let client: ClientProxy;
  let orders: Orders;

  async function start(limit: { maxConcurrentMessages?: number } = {}): Promise<void> {
    @Module({ imports: [LockModule.forRoot({ backend: memory(), shutdown: { drain: 0 } })], controllers: [Orders] })
    class AppModule {}
    const options = { host: '127.0.0.1', port: (await freePorts(1))[0]! };
    const transport = Transport.TCP;
    app = await NestFactory.createMicroservice(AppModule, {
      transport,
      options: { ...options, ...limit },
      logger: false,
    });
    slowGuard = new Gate();
    await app.listen();
    orders = app.get(Orders);
    client = ClientProxyFactory.create({ transport, options });
    await client.connect();
  }
  afterEach(async () => {
    await client.close();
    await app.close();
  });

  const emit = (keys: readonly string[]): void => keys.forEach((key) => client.emit('paid', key));
  const request = () => firstValueFrom(client.send<string>('tenant', '').pipe(timeout(10_000)));
  const started = (count: number) =>
    pollUntil(`${count} handlers have started`, () => Promise.resolve(orders.started.length >= count));

  it.each([
    ['one key', () => 'busy'],
    ['different keys', (i: number) => `busy-${i}`],
  ])('do not block their connection: %s', async (_name, getKey) => {
    await start();
    orders.gate.open();
    const keys = Array.from({ length: 1_500 }, (_, i) => getKey(i));
    const leases = await Promise.all([...new Set(keys)].map((key) => app.get(LockService).acquire(`order:${key}`)));
    emit(keys);
    // The request must not run in the async context of the event that made room for it.
    expect(await request()).toBe('none');
    emit(['free']);
    await started(1);
    expect(orders.started).toEqual(['free']);
    await Promise.all(leases.map((lease) => lease.release()));
    await started(1_501);
  });

  it('are logged as dropped if they reach their handler late in a shutdown', async () => {
    await start();
    await app.get(LockService).acquire('order:busy');
    client.emit('late', 'busy');
    await slowGuard.entered;
    const error = jest.spyOn(Logger.prototype, 'error').mockImplementation(() => undefined);
    await app.close();
    const lines = error.mock.calls.flat();
    error.mockRestore();
    expect(lines).toContainEqual(expect.stringMatching(/^Orders.onLate: 1 message dropped.*LOCK_SHUTDOWN/));
  });

  it('count towards maxConcurrentMessages while their handlers run', async () => {
    await start({ maxConcurrentMessages: 2 });
    await app.get(LockService).using('order:waited', async () => {
      emit(['waited', 'waited']);
      await request();
      await sleep(300);
    });
    await started(1);
    emit(['a', 'b', 'c']);
    // NestJS 10 has no such limit.
    const running = IS_NESTJS_10 ? ['waited', 'a', 'b', 'c'] : ['waited', 'a'];
    await started(running.length);
    await sleep(400);
    expect(orders.started).toEqual(running);
    orders.gate.open();
    await started(5);
  });
});

it('warns about a TCP server whose limit it cannot lift (an imitation of another NestJS version)', () => {
  const warn = jest.spyOn(Logger.prototype, 'warn').mockImplementation(() => undefined);
  const server = { socketClass: Object, maxConcurrentMessages: 1_000 };
  trackTcpServer({ ...server, maxConcurrentMessages: Infinity });
  trackTcpServer(server);
  expect(warn.mock.calls).toEqual([[expect.stringContaining('maxConcurrentMessages: 0')]]);
  warn.mockRestore();
});
