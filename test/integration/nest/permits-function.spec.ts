import { setImmediate } from 'node:timers/promises';
import { Controller, type ExecutionContext, Get, Injectable } from '@nestjs/common';
import { ClientProxyFactory, EventPattern, Transport } from '@nestjs/microservices';
import { type DroppedEvent, lockChannels, Locked, LockService, memory, UseLock } from 'nestjs-locked';
import request from 'supertest';
import { boot, serve, until } from '../../support/nest/application.js';
import { subscribeTo } from '../../support/subscribe-to.js';
import { freePorts } from '../../support/free-ports.js';

interface Customer {
  readonly id: string;
  readonly limit: number;
}

describe('`permits` as a function', () => {
  let running: string[];
  let isFinished: boolean;

  @Injectable()
  class Exports {
    readonly factor = 1;

    @Locked('export:<customer.id>', {
      permits(this: Exports, customer: Customer) {
        return typeof customer.limit === 'number' ? customer.limit * this.factor : customer.limit;
      },
    })
    async run(customer: Customer): Promise<void> {
      running.push(customer.id);
      await until(() => isFinished);
    }
  }

  beforeEach(() => {
    [running, isFinished] = [[], false];
  });

  it('applies the limit of each customer across two applications', async () => {
    const options = { backend: memory({ singleProcess: true }) };
    const apps = await Promise.all([1, 2].map(() => boot({ providers: [Exports] }, options)));
    const customers = [
      { id: 'free', limit: 1 },
      { id: 'pro', limit: 3 },
    ];
    const calls = [...apps, ...apps].flatMap((app) => customers.map((customer) => app.get(Exports).run(customer)));
    await until(() => running.length >= 4);
    await setImmediate();
    expect(running.toSorted()).toEqual(['free', 'pro', 'pro', 'pro']);
    isFinished = true;
    await Promise.all(calls);
    expect(running).toHaveLength(8);
    await Promise.all(apps.map((app) => app.close()));
  });

  it.each([0, 1.5, 1_001, undefined, 'three', Promise.resolve(3)])(
    'rejects the call if it returns %p',
    async (limit) => {
      const app = await boot({ providers: [Exports] });
      await expect(app.get(Exports).run({ id: 'a', limit: limit as number })).rejects.toThrow(
        /`permits` of "export:<customer.id>" must synchronously return a whole number from 1 to 1000/,
      );
      expect(running).toEqual([]);
      await app.close();
    },
  );

  it('receives the ExecutionContext with @UseLock', async () => {
    const getLimit = (context: ExecutionContext): number =>
      Number(context.switchToHttp().getRequest<{ params: { limit: string } }>().params.limit);
    @Controller()
    class ExportController {
      @Get(':limit')
      @UseLock(() => 'export', { permits: getLimit, wait: 0 })
      run(): string {
        return 'done';
      }
    }
    const app = await serve({ controllers: [ExportController] });
    const held = await app.get(LockService).acquire('export', { permits: 2 });
    await request(app.getHttpServer()).get('/2').expect(200);
    await request(app.getHttpServer()).get('/1').expect(409);
    await held.release();
    await app.close();
  });

  it.each([
    ['@Locked', (permits: () => number) => Locked('export', { permits }) as MethodDecorator],
    ['@UseLock', (permits: () => number) => UseLock(() => 'export', { permits })],
  ])('refuses an event like an invalid key if it fails, with %s', async (_name, createDecorator) => {
    let calls = 0;
    const lock = createDecorator(() => (calls++, 0));
    @Controller()
    class Consumer {
      @EventPattern('export')
      @lock
      async run(_event: unknown): Promise<void> {}
    }
    const dropped: unknown[] = [];
    const unsubscribe = subscribeTo<DroppedEvent>(lockChannels.dropped, ({ error }) => void dropped.push(error));
    const host = '127.0.0.1';
    const [port = 0] = await freePorts(1);
    const app = await serve({ controllers: [Consumer] }, async (hybrid) => {
      hybrid.connectMicroservice({ transport: Transport.TCP, options: { host, port } });
      await hybrid.startAllMicroservices();
    });
    const client = ClientProxyFactory.create({ transport: Transport.TCP, options: { host, port } });
    client.emit('export', {});
    await until(() => calls > 0);
    await client.close();
    await app.close();
    unsubscribe();
    expect(dropped).toEqual([expect.objectContaining({ code: 'LOCK_OPTIONS' })]);
  });

  it.each([{ mode: 'exclusive' }, { transaction: true }, { once: 'tick' }])('cannot be combined with %j', (options) => {
    const decorate = Locked('export', { permits: () => 2, ...options } as never) as MethodDecorator;
    expect(() => decorate(Exports.prototype, 'other', { value: () => Promise.resolve() })).toThrow(/`permits`/);
  });
});
