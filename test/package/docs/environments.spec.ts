// Runs the examples of the pages on environments and on microservices. Redis has the locks and the events, and requests use TCP.
import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import type { AddressInfo, Server } from 'node:net';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { jest } from '@jest/globals';
import { Controller, type DynamicModule, type INestApplication, Module, Param, Post, type Type } from '@nestjs/common';
import { ConfigModule } from '@nestjs/config';
import { NestFactory } from '@nestjs/core';
import {
  type ClientProxy,
  ClientProxyFactory,
  type RedisOptions,
  type TcpOptions,
  Transport,
} from '@nestjs/microservices';
import { type Lease, LockService } from 'nestjs-locked';
import { bindLocks } from 'nestjs-locked/testing';
import { lastValueFrom } from 'rxjs';
import ts from 'typescript';
import { readCodeBlocks } from '../../support/manual.js';
import { until } from '../../support/nest/application.js';
import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { importCode, replacePassage } from './import-example.js';

const PAGE = 'docs/guides/environments.md';
const MICROSERVICES = 'docs/integrations/message-consumers.md';
const [application = ''] = await readCodeBlocks(PAGE, 'Environments');
const [billing = '', ordersService = ''] = await readCodeBlocks(PAGE, 'Namespaces');
const [controller = ''] = await readCodeBlocks(MICROSERVICES, 'Lock a message handler');
const [requestHandler = '', gatewayModule = ''] = await readCodeBlocks(
  MICROSERVICES,
  'Pass lock errors through a gateway',
);
const shipping = replacePassage(billing, 'billing-', 'shipping-');

const QUIET = { logger: false, abortOnError: false } as const;
const log = jest.spyOn(console, 'log').mockReturnValue(undefined);
const apps: { close(): Promise<void> }[] = [];
const leases: Lease[] = [];
let redis: RedisServer;
let transport: RedisOptions & { transport: Transport.REDIS };
let client: ClientProxy;
/** How many calls of `onPaid()` have returned, in all services. */
let deliveries = 0;

async function createServiceModule(configuration: string, environment: string, controllerType: Type): Promise<Type> {
  process.env['APP_ENV'] = environment;
  const { lockModule } = await importCode<{ lockModule: DynamicModule }>(`
    import { ConfigService } from '@nestjs/config';
    import { LockModule } from 'nestjs-locked';
    export const lockModule = ${configuration}`);

  @Module({ imports: [ConfigModule.forRoot({ isGlobal: true }), lockModule], controllers: [controllerType] })
  class ServiceModule {}
  return ServiceModule;
}

/** Starts an instance of a service that has the page's event handler, and this configuration of LockModule. */
async function startService(configuration: string, environment = 'production'): Promise<LockService> {
  const { OrdersController } = await importCode<{ OrdersController: Type }>(controller);
  const ServiceModule = await createServiceModule(configuration, environment, OrdersController);
  const app = await NestFactory.createMicroservice<RedisOptions>(ServiceModule, { ...transport, ...QUIET });
  apps.push(app);
  const locks = app.get(LockService);
  const once = locks.once.bind(locks);
  jest.spyOn(locks, 'once').mockImplementation((...args) => once(...args).finally(() => deliveries++));
  await app.listen();
  // NestJS does not wait for its subscriptions.
  await until(async () => (await countSubscribers('order.paid')) === apps.length);
  return locks;
}

async function countSubscribers(channel: string): Promise<unknown> {
  const [, count] = await redis.administer((admin) => admin.pubsub('NUMSUB', channel));
  return count;
}

/** Publishes the event, and waits until every running instance has handled or skipped it. */
async function publishPaid(): Promise<void> {
  const expected = deliveries + apps.length;
  await lastValueFrom(client.emit('order.paid', { id: 7 }));
  await until(() => deliveries === expected);
}

/** Locks order 7 until the end of the test. */
async function holdOrder(locks: LockService): Promise<void> {
  leases.push(await locks.acquire('order:7'));
}

async function closeApps(): Promise<void> {
  for (const lease of leases.splice(0)) await lease.release();
  for (const app of apps.splice(0).reverse()) await app.close();
}

beforeAll(async () => {
  redis = await startRedis();
  process.env['LOCK_URL'] = redis.url;
  const { hostname, port, username, password } = new URL(redis.adminUrl);
  transport = { transport: Transport.REDIS, options: { host: hostname, port: Number(port), username, password } };
  client = ClientProxyFactory.create(transport);
}, 120_000);
afterEach(async () => {
  await closeApps();
  await until(async () => (await countSubscribers('order.paid')) === 0);
  await redis.administer((admin) => admin.flushall());
  log.mockReset().mockReturnValue(undefined);
});
afterAll(async () => {
  await client.close();
  await redis.stop();
});

it.each(['memory', 'redis'])('takes the %s backend and the namespace from the environment', async (kind) => {
  process.env['APP_ENV'] = 'staging';
  process.env['LOCK_URL'] = kind === 'memory' ? 'memory:' : redis.url;
  const { AppModule } = await importCode<{ AppModule: Type }>(application);
  const app = await NestFactory.createApplicationContext(AppModule, QUIET);
  apps.push(app);
  process.env['LOCK_URL'] = redis.url;
  await holdOrder(app.get(LockService));
  await expect(app.get(LockService).acquire('order:7', { wait: 0, reentrant: false })).rejects.toMatchObject({
    key: 'shop-staging:order:7',
    backend: kind,
  });
});

it('does not start with a misspelled environment', async () => {
  process.env['APP_ENV'] = 'prodution';
  // The module must start at once, or the failure of ConfigModule is an unhandled rejection.
  const main = `${application}
    import { NestFactory } from '@nestjs/core';
    await NestFactory.createApplicationContext(AppModule, ${JSON.stringify(QUIET)});`;
  await expect(importCode(main)).rejects.toThrow('APP_ENV must be one of');
});

describe('namespaces', () => {
  async function canLock(locks: LockService): Promise<boolean> {
    await using lease = await locks.tryAcquire('order:7');
    return lease !== undefined;
  }

  it('makes two services exclude each other only on the shared entry, and only in one environment', async () => {
    const holder = await startService(billing);
    const other = await startService(shipping);
    const staging = await startService(shipping, 'staging');
    await holdOrder(holder);
    await holdOrder(holder.on('shared'));
    expect(await canLock(other.on('shared'))).toBe(false);
    expect(await canLock(other)).toBe(true);
    expect(await canLock(staging.on('shared'))).toBe(true);
  });

  it('locks the shared entry in each method that uses the constant', async () => {
    const { OrdersService } = await importCode<{
      OrdersService: Type<Record<'ship' | 'cancel', (id: number) => Promise<void>>>;
    }>(`
      import { Injectable } from '@nestjs/common';
      import { currentLease, Locked } from 'nestjs-locked';
      const shipOrder = async () => console.log(currentLease().storeKey);
      const cancelOrder = shipOrder;
      ${ordersService}`);
    const orders = bindLocks(new OrdersService(), await startService(billing));
    await orders.ship(7);
    await orders.cancel(7);
    expect(log.mock.calls).toEqual([['shared-production:order:7'], ['shared-production:order:7']]);
  });

  it('lets each of two services with two instances handle a repeated event once', async () => {
    for (const configuration of [billing, billing, shipping, shipping]) await startService(configuration);
    await publishPaid();
    await publishPaid();
    expect(log.mock.calls).toEqual([['order 7 is paid'], ['order 7 is paid']]);
  });

  it('makes the second service skip the event if both have the same default namespace', async () => {
    await startService(replacePassage(billing, 'billing-', 'common-'));
    await startService(replacePassage(billing, 'billing-', 'common-'));
    await publishPaid();
    expect(log).toHaveBeenCalledTimes(1);
  });

  it('handles the next delivery if the work has failed', async () => {
    await startService(billing);
    log.mockImplementationOnce(() => {
      throw new Error('The work failed.');
    });
    for (let delivery = 0; delivery < 3; delivery++) await publishPaid();
    expect(log).toHaveBeenCalledTimes(2);
  });

  it('neither excludes the old processes nor remembers their finished work after a change', async () => {
    const old = await startService(billing);
    await publishPaid();
    const renamed = await startService(replacePassage(billing, 'billing-', 'invoices-'));
    await publishPaid();
    expect(log).toHaveBeenCalledTimes(2);
    await holdOrder(old);
    expect(await canLock(renamed)).toBe(true);
  });
});

describe('a gateway', () => {
  interface GatewayExample {
    readonly GatewayModule?: Type;
    readonly prepare?: (app: INestApplication) => void;
  }

  let workerClient: ClientProxy;

  async function startWorker(): Promise<LockService> {
    const { CancellationsController } = await importCode<{ CancellationsController: Type }>(requestHandler);
    const module = await createServiceModule(billing, 'production', CancellationsController);
    const host = '127.0.0.1';
    const app = await NestFactory.createMicroservice<TcpOptions>(module, { options: { host, port: 0 }, ...QUIET });
    apps.push(app);
    await app.listen();
    const { port } = app.unwrap<Server>().address() as AddressInfo;
    workerClient = ClientProxyFactory.create({ transport: Transport.TCP, options: { host, port } });
    apps.push({ close: () => Promise.resolve(workerClient.close()) });
    return app.get(LockService);
  }

  @Controller('orders')
  class GatewayController {
    @Post(':id/cancellation')
    cancel(@Param('id') id: string): Promise<string> {
      return lastValueFrom(workerClient.send<string>('order.cancel', { id }));
    }
  }

  /** Returns a function that asks the gateway to cancel an order. */
  async function startGateway({ GatewayModule, prepare }: GatewayExample = {}) {
    @Module({ controllers: [GatewayController], imports: GatewayModule ? [GatewayModule] : [] })
    class AppModule {}

    const app = await NestFactory.create(AppModule, QUIET);
    apps.push(app);
    prepare?.(app);
    await app.listen(0, '127.0.0.1');
    return async (id: string) => await fetch(`${await app.getUrl()}/orders/${id}/cancellation`, { method: 'POST' });
  }

  it("answers a worker's LOCK_BUSY with 500 without the filter", async () => {
    const worker = await startWorker();
    const cancel = await startGateway();
    await holdOrder(worker.on('shared'));
    expect((await cancel('7')).status).toBe(500);
  });

  const main = `
    import { HttpAdapterHost } from '@nestjs/core';
    import { RemoteLockErrorFilter } from 'nestjs-locked';
    export function prepare(app) { app.useGlobalFilters(new RemoteLockErrorFilter(app.get(HttpAdapterHost))); }`;

  it.each([
    ['APP_FILTER', gatewayModule],
    ['useGlobalFilters()', main],
  ])('answers it with 409 with the filter, which leaves other outcomes alone: %s', async (_name, code) => {
    const worker = await startWorker();
    const cancel = await startGateway(await importCode<GatewayExample>(code));
    await holdOrder(worker.on('shared'));

    const busy = await cancel('07');
    expect([busy.status, busy.headers.get('Retry-After')]).toEqual([409, '1']);
    expect(await busy.json()).toEqual({
      statusCode: 409,
      message: 'The resource is in use. Try again later.',
      code: 'LOCK_BUSY',
    });
    expect(await (await cancel('8')).text()).toBe('order 8 is cancelled');
    expect((await cancel('not-a-number')).status).toBe(500);
    expect((await cancel('7/unknown-route')).status).toBe(404);
  });
});

const [withPresets = '', method = ''] = await readCodeBlocks(PAGE, "Set a method's times from configuration");

describe('a value from .env in a decorator', () => {
  /** Calls the method in a new process. Its work takes 300 ms unless its signal aborts, and .env allows it 50 ms. */
  async function runInProcess(code: string, variable = 'REPORT_MAX_HOLD=50ms'): Promise<string> {
    const source = `
      import { setTimeout } from 'node:timers/promises';
      import { Module } from '@nestjs/common';
      import { ConfigModule, ConfigService } from '@nestjs/config';
      import { NestFactory } from '@nestjs/core';
      import { currentLease, Locked, LockModule } from 'nestjs-locked';

      const readAll = (signal) => setTimeout(300, 'finished', { signal });
      class Reports { ${code} }
      const lockModule = ${withPresets}
      @Module({ imports: [ConfigModule.forRoot({ isGlobal: true }), lockModule], providers: [Reports] })
      class AppModule {}

      const app = await NestFactory.createApplicationContext(AppModule, { logger: false, abortOnError: false });
      console.log(await app.get(Reports).build('7').catch((error) => 'lost: ' + (error.cause ?? error).reason));
      await app.close();`;
    const compilerOptions = {
      experimentalDecorators: true,
      module: ts.ModuleKind.ESNext,
      target: ts.ScriptTarget.ES2022,
    };
    await mkdir('.tmp', { recursive: true });
    const cwd = await mkdtemp(resolve('.tmp/dotenv-'));
    try {
      await writeFile(join(cwd, '.env'), `APP_ENV=test\n${variable}\n`);
      await writeFile(join(cwd, 'main.js'), ts.transpileModule(source, { compilerOptions }).outputText);
      const env = { ...process.env, LOCK_URL: 'memory:' };
      const { stdout } = await promisify(execFile)(process.execPath, ['main.js'], { cwd, env });
      return stdout.trim();
    } finally {
      await rm(cwd, { recursive: true });
    }
  }

  it('leaves maxHold unset if only ConfigModule reads the file', async () => {
    const fromEnvironment = replacePassage(method, "preset: 'report'", "maxHold: process.env['REPORT_MAX_HOLD']");
    expect(await runInProcess(fromEnvironment)).toBe('finished');
  });

  it('sets maxHold through a preset', async () => {
    expect(await runInProcess(method)).toBe('lost: maxHold');
  });

  it('fails the startup if the value of the preset has no unit', async () => {
    await expect(runInProcess(method, 'REPORT_MAX_HOLD=50')).rejects.toThrow('Option `presets.report.maxHold`');
  });
});
