import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Injectable, Module, type OnApplicationShutdown } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { EventEmitter2, EventEmitterModule } from '@nestjs/event-emitter';
import { TypeOrmModule } from '@nestjs/typeorm';
import { Locked, Locker, LockModule, LockService, memory, type ShutdownOptions } from 'nestjs-locked';
import { redis } from 'nestjs-locked/redis';
import { DataSource } from 'typeorm';
import { boot, getResultOrCode } from '../../support/nest/application.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { latency } from '../../support/proxy/toxics.js';
import { type Server, startServer } from '../../support/servers/start-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { IS_NESTJS_10 } from '../../support/nestjs-version.js';

describe('a @Locked method that is running when the application closes', () => {
  let server: Server;
  beforeAll(async () => {
    server = await startServer('postgres');
  }, 120_000);
  afterAll(() => server.stop());

  @Injectable()
  class Reports {
    constructor(private readonly dataSource: DataSource) {}

    @Locked('report')
    async build(): Promise<unknown> {
      await sleep(300);
      return await this.dataSource.query('SELECT 1 AS one');
    }
  }

  it.each(['first', 'last'])('keeps its TypeORM connection, with LockModule imported %s', async (position) => {
    const imports = [
      LockModule.forRoot({ backend: memory() }),
      TypeOrmModule.forRoot({ type: 'postgres', url: server.url }),
    ];
    @Module({ imports: position === 'first' ? imports : imports.toReversed(), providers: [Reports] })
    class AppModule {}
    const app = await NestFactory.createApplicationContext(AppModule, { logger: false, abortOnError: false });
    const [rows] = await Promise.all([app.get(Reports).build(), app.close()]);
    expect(rows).toEqual([{ one: 1 }]);
  });
});

describe('a call with several keys, one of which is busy', () => {
  let server: Server;
  let proxy: TcpProxy;
  beforeAll(async () => {
    server = await startServer('redis');
    proxy = await TcpProxy.start(server.url);
    proxy.add(latency({ latencyMs: 10 }));
  }, 120_000);
  afterAll(async () => {
    await proxy.close();
    await server.stop();
  });

  async function start() {
    const events: string[] = [];

    @Injectable()
    class Database implements OnApplicationShutdown {
      onApplicationShutdown(): void {
        events.push('database closes');
      }
    }

    const namespace = randomUUID();
    const imports = [EventEmitterModule.forRoot()];
    const app = await boot(
      { imports, providers: [Database] },
      { backend: proxy.url, namespace, shutdown: { wait: '20s' } },
    );
    const work = () => sleep(50).then(() => events.push('call ends'));
    return { app, events, work, namespace, locks: app.get(LockService) };
  }

  it('is awaited if the shutdown begins during its first attempt', async () => {
    const { app, events, work, namespace, locks } = await start();
    const other = new Locker(redis({ url: server.url }), { namespace });
    const busy = await other.acquire('a');
    const call = locks.using(['a', 'b'], work);
    await Promise.all([call, app.close(), sleep(300).then(() => busy.release())]);
    await other.close();
    expect(events).toEqual(['call ends', 'database closes']);
  });

  it('is awaited if it handles an event that a running call publishes', async () => {
    const { app, events, work, locks } = await start();
    const emitter = app.get(EventEmitter2);
    let handler: Promise<unknown> | undefined;
    emitter.on('paid', () => void (handler = locks.using(['a', 'b'], work)));
    const publisher = locks.using('a', () => sleep(100).then(() => emitter.emit('paid')));
    await Promise.all([publisher, app.close()]);
    await handler;
    expect(events).toEqual(['call ends', 'database closes']);
  });
});

describe.each([
  ['its own', true],
  ["the application's", false],
])('the wait for running calls, on a backend with %s connections', (_name, ownsConnections) => {
  /** `module-order.spec.ts` shows that a lock in the hook is then refused. */
  const closesBeforeHooks = IS_NESTJS_10 && !ownsConnections;

  async function start(shutdown: ShutdownOptions) {
    const events: string[] = [];

    @Injectable()
    class Database implements OnApplicationShutdown {
      constructor(private readonly locks: LockService) {}

      async onApplicationShutdown(): Promise<void> {
        if (closesBeforeHooks) events.push('database closes');
        else await this.locks.using('cleanup', () => events.push('database closes'));
      }
    }

    const backend = Object.assign(memory(), { ownsConnections });
    const app = await boot({ imports: [EventEmitterModule.forRoot()], providers: [Database] }, { backend, shutdown });
    return { app, events, locks: app.get(LockService) };
  }

  it.each([{}, { mode: 'shared' }, { permits: 2 }] as const)('includes using() with %j', async (options) => {
    const { app, events, locks } = await start({});
    const call = locks.using(['a', 'b'], options, () => sleep(50).then(() => events.push('call ends')));
    await Promise.all([call, app.close()]);
    expect(events).toEqual(['call ends', 'database closes']);
  });

  it('includes a call that gets its lock within shutdown.wait', async () => {
    const { app, events, locks } = await start({ wait: '20s' });
    const calls = ['first', 'second'].map((name) => locks.using('a', () => sleep(50).then(() => events.push(name))));
    await Promise.all([...calls, app.close()]);
    expect(events).toEqual(['first', 'second', 'database closes']);
  });

  if (closesBeforeHooks) {
    it('is followed on NestJS 10 by the wait for a lease from acquire()', async () => {
      const { app, events, locks } = await start({ drain: '1m' });
      const lease = await locks.acquire('manual');
      const released = sleep(50)
        .then(() => events.push('lease ends'))
        .then(() => lease.release());
      await Promise.all([released, app.close()]);
      expect(events).toEqual(['lease ends', 'database closes']);
    });
  } else {
    it('includes neither a lease from acquire() nor a later call', async () => {
      const { app, events, locks } = await start({ drain: '1m' });
      const lease = await locks.acquire('manual');
      const closed = app.close();
      const untilDatabaseCloses = () => pollUntil('the database closes', () => Promise.resolve(events.length > 0));
      const later = locks.using('early', () => sleep(50)).then(() => locks.using('later', untilDatabaseCloses));
      await later;
      expect(lease.state).toBe('held');
      await lease.release();
      await closed;
    });
  }

  it('revokes a call after shutdown.drain, and lets other modules acquire without a second drain', async () => {
    const drainMs = 500;
    const { app, events, locks } = await start({ drain: drainMs });
    const manual = await locks.acquire('manual');
    const call = getResultOrCode(() =>
      locks.using('stuck', ({ signal }) => once(signal, 'abort').then(() => events.push('call aborts'))),
    );
    const secondDrain = call.then(() => sleep(drainMs / 2)).then(() => manual.state);
    await app.close();
    expect(await call).toBe('LOCK_LOST');
    expect(events).toEqual(['call aborts', 'database closes']);
    expect(await secondDrain).toBe('lost');
  });

  it.each([
    ['handler', 'order', {}],
    ['handler with several keys', ['invoice', 'order'], {}],
    ['handler with a read lock', 'order', { mode: 'shared' }],
    ['handler that never joins', 'order', { reentrant: false }],
  ] as const)('rejects the waiting %s of a revoked publisher, which is still running', async (_, keys, options) => {
    const { app, locks } = await start({ drain: 200 });
    const emitter = app.get(EventEmitter2);
    const handler = new Promise((resolve) =>
      emitter.on('paid', () => resolve(getResultOrCode(() => locks.using(keys as string, options, () => 'ran')))),
    );
    const publisher = getResultOrCode(() => locks.using('order', () => emitter.emit('paid') && handler));
    await app.close();
    expect([await handler, await publisher]).toEqual(['LOCK_SHUTDOWN', 'LOCK_LOST']);
  });

  it('rejects a later call that waits for the key of a revoked call', async () => {
    const { app, locks } = await start({ wait: '20s', drain: 500 });
    const early = locks.using('early', () => sleep(50));
    const later = getResultOrCode(() => early.then(() => locks.using('order', () => 'ran')));
    const stuck = getResultOrCode(() => locks.using('order', () => later));
    await app.close();
    expect([await later, await stuck]).toEqual(['LOCK_SHUTDOWN', 'LOCK_LOST']);
  });
});
