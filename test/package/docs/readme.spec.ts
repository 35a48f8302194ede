// Runs the code of README.md and of the quick start on Redis. Each instance is an application with its own connections.
import type { AddressInfo, Server } from 'node:net';
import { jest } from '@jest/globals';
import { BadGatewayException, type DynamicModule, type INestApplication, Module, type Type } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { type ClientProxy, ClientProxyFactory, Transport } from '@nestjs/microservices';
import { ScheduleModule } from '@nestjs/schedule';
import { LockService } from 'nestjs-locked';
import { lastValueFrom } from 'rxjs';
import { addLock } from '../../../scripts/apps/quick-start-page.ts';
import { allowWarnings } from '../../support/allow-warnings.js';
import { Gate } from '../../support/gate.js';
import { readCodeBlocks } from '../../support/manual.js';
import { callWhileHeldAndFree, until } from '../../support/nest/application.js';
import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { APPLICATION_CODE, setTimeout, settleUntil, shipOrder } from './application-code.js';
import { importExample } from './import-example.js';
import { STARTER_FILES } from './starter-files.js';

// The cron package prints this if its process is delayed while it schedules a tick.
allowWarnings(/^\[Cron\] Missed execution deadline/);

const QUICK_START = 'docs/guides/quick-start.md';

@Module({})
class EmptyModule {}

const apps: INestApplication[] = [];
let server: RedisServer;

const useTestServer = (code: string): string => code.replace(/redis:\/\/[^']*/g, server.adminUrl);

async function start(module: Type | DynamicModule): Promise<INestApplication> {
  const app = await NestFactory.create(module, { logger: ['error', 'warn'], abortOnError: false });
  apps.push(app);
  await app.listen(0, '127.0.0.1');
  return app;
}

async function post(app: INestApplication, path: string): Promise<number> {
  return (await fetch(`${await app.getUrl()}${path}`, { method: 'POST' })).status;
}

/** Makes each shipment take some time, and returns the list to which it adds its start and its end. */
function recordShipments(): string[] {
  const steps: string[] = [];
  shipOrder.mockImplementation(async (id) => {
    steps.push(`start ${id}`);
    await setTimeout(200);
    steps.push(`end ${id}`);
  });
  return steps;
}

beforeAll(async () => {
  // The default of Redis, and of its Docker image.
  server = await startRedis({ config: { appendonly: 'no' } });
}, 120_000);
afterEach(async () => {
  await Promise.all(apps.splice(0).map((app) => app.close()));
  jest.clearAllMocks();
});
afterAll(() => server.stop());

describe('the shop of the quick start, on two instances', () => {
  async function readService(): Promise<string> {
    const [service = ''] = await readCodeBlocks(QUICK_START, 'Write a shop');
    return service;
  }

  /** Adds the import and the decorator, as the page says. */
  async function readLockedService(): Promise<string> {
    const [fix = ''] = await readCodeBlocks(QUICK_START, 'Add the lock');
    return addLock(await readService(), fix);
  }

  /** Stocks one item, and sends a buyer to each instance. Returns their statuses, in ascending order. */
  async function sellOneItem(service: string): Promise<number[]> {
    const [, controller = ''] = await readCodeBlocks(QUICK_START, 'Write a shop');
    const [module = ''] = await readCodeBlocks(QUICK_START, 'Register LockModule');
    const { AppModule } = await importExample<{ AppModule: Type }>({
      ...STARTER_FILES,
      'shop.service.ts': useTestServer(service).replace('node:timers/promises', APPLICATION_CODE),
      'shop.controller.ts': controller,
      'app.module.ts': useTestServer(module),
    });
    const [first, second] = [await start(AppModule), await start(AppModule)];
    await server.administer((redis) => redis.set('stock:1', 1));
    const statuses = await Promise.all([post(first, '/items/1/sales'), post(second, '/items/01/sales')]);
    return statuses.sort((a, b) => a - b);
  }

  it('sells the last item twice without the lock', async () => {
    // The slow work of the first buyer lasts until the second has read the stock.
    const gate = new Gate();
    setTimeout.mockImplementationOnce(() => gate.pass());
    setTimeout.mockImplementationOnce(() => {
      gate.open();
      return gate.opened;
    });
    expect(await sellOneItem(await readService())).toEqual([201, 201]);
  });

  it('sells it once with the lock', async () => {
    expect(await sellOneItem(await readLockedService())).toEqual([201, 409]);
    expect(await server.administer((redis) => redis.get('stock:1'))).toBe('0');
  });

  it('leaves the item to the second buyer if the first sale fails', async () => {
    setTimeout.mockRejectedValueOnce(new BadGatewayException());
    expect(await sellOneItem(await readLockedService())).toEqual([201, 502]);
  });
});

describe('README.md', () => {
  const IMPORTS = `
    import { Controller, Injectable, Module, Param, ParseIntPipe, Post } from '@nestjs/common';
    import { ConfigModule, ConfigService } from '@nestjs/config';
    import { EventPattern, Payload } from '@nestjs/microservices';
    import { Cron } from '@nestjs/schedule';
    import { buildReport, settleUntil, shipOrder } from '${APPLICATION_CODE}';`;

  interface Examples {
    readonly ReportsService: Type<{ build(id: number): Promise<string> }>;
    readonly Handlers: Type;
    readonly createLockModule: () => DynamicModule;
  }

  /** @param schedule replaces the cron expression */
  async function importExamples(schedule?: string): Promise<Examples> {
    const [, service = '', setup = '', handlers = ''] = await readCodeBlocks('README.md', 'Everyday use');
    return await importExample({
      'examples.ts': `${IMPORTS}
        import { currentTick, formatKey, Locked, LockModule, LockService } from 'nestjs-locked';
        ${service}
        export const createLockModule = () => ${setup}
        @Controller()
        export class Handlers { ${schedule ? handlers.replace('0 3 * * *', schedule) : handlers} }`,
    });
  }

  function startIn(environment: string, examples: Examples, ...imports: DynamicModule[]): Promise<INestApplication> {
    process.env['LOCK_URL'] = server.url;
    process.env['APP_ENV'] = environment;
    return start({
      module: EmptyModule,
      imports: [examples.createLockModule(), ...imports],
      controllers: [examples.Handlers],
      providers: [examples.ReportsService],
    });
  }

  it('ships one order on one instance at a time', async () => {
    const [method = '', setup = ''] = await readCodeBlocks('README.md', 'nestjs-locked');
    const { AppModule } = await importExample<{ AppModule: Type }>({
      'app.ts': `${IMPORTS}
        import { Locked, LockModule } from 'nestjs-locked';
        @Controller('orders')
        class OrdersController { ${method} }
        const lockModule = ${useTestServer(setup)}
        @Module({ imports: [lockModule], controllers: [OrdersController] })
        export class AppModule {}`,
    });
    const [first, second] = [await start(AppModule), await start(AppModule)];
    const steps = recordShipments();
    await Promise.all([post(first, '/orders/7/shipment'), post(second, '/orders/07/shipment')]);
    expect(steps).toEqual(['start 7', 'end 7', 'start 7', 'end 7']);
  });

  it('shares the lock of a report within an environment, and not with another', async () => {
    const examples = await importExamples();
    const holder = await startIn('production', examples);
    const sameEnvironment = await startIn('production', examples);
    const staging = await startIn('staging', examples);
    const tryLock = () => sameEnvironment.get(LockService).using('report:7', { wait: 0 }, () => 'free');
    const build = () => staging.get(examples.ReportsService).build(7);
    expect(await callWhileHeldAndFree(holder, 'report:7', tryLock)).toEqual(['LOCK_BUSY', 'free']);
    expect(await callWhileHeldAndFree(holder, 'report:7', build)).toEqual(['a report', 'a report']);
  });

  it('handles the events of one order on one instance at a time', async () => {
    const examples = await importExamples();
    const clients: ClientProxy[] = [];
    for (const app of [await startIn('production', examples), await startIn('production', examples)]) {
      const consumer = app.connectMicroservice({ transport: Transport.TCP, options: { host: '127.0.0.1', port: 0 } });
      await app.startAllMicroservices();
      const { port } = consumer.unwrap<Server>().address() as AddressInfo;
      clients.push(ClientProxyFactory.create({ transport: Transport.TCP, options: { host: '127.0.0.1', port } }));
    }
    const steps = recordShipments();
    try {
      await Promise.all(clients.map((client) => lastValueFrom(client.emit('order.paid', { orderId: 7 }))));
      await until(() => steps.length === 4);
    } finally {
      for (const client of clients) client.close();
    }
    expect(steps).toEqual(['start 7', 'end 7', 'start 7', 'end 7']);
  });

  it('runs each tick of the job on one instance', async () => {
    const examples = await importExamples('* * * * * *');
    await startIn('production', examples, ScheduleModule.forRoot());
    await startIn('production', examples, ScheduleModule.forRoot());
    settleUntil.mockClear();
    await until(() => settleUntil.mock.calls.length >= 3);
    const ticks = settleUntil.mock.calls.map(([tick]) => tick.getTime());
    expect(ticks).toEqual([...new Set(ticks)]);
  });
});
