import { once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import {
  type DynamicModule,
  Injectable,
  Module,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
  type OnModuleDestroy,
  type OnModuleInit,
  type Provider,
} from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { Leader, type Lease, Locked, LockModule, LockService, memory } from 'nestjs-locked';
import { pollUntil } from '../../support/timing/poll-until.js';
import { isInstalledAtLeast } from '../../support/installed-version.js';
import { IS_NESTJS_10 } from '../../support/nestjs-version.js';
import { boot, getResultOrCode } from '../../support/nest/application.js';

const events: string[] = [];

@Injectable()
class Feed {
  @Leader('feed')
  async follow({ signal }: Lease): Promise<void> {
    events.push('leads');
    if (!signal.aborted) await once(signal, 'abort');
    events.push('leader stops');
  }
}

@Injectable()
class Nightly {
  @Cron('0 0 3 * * *', { timeZone: 'UTC' })
  @Locked('nightly', { once: 'tick', catchUp: '2d' })
  async run(): Promise<void> {
    events.push('catches up');
    return Promise.resolve();
  }
}

/** A provider that leaders and jobs depend on. */
@Injectable()
class Database implements OnApplicationBootstrap, OnModuleDestroy {
  async onApplicationBootstrap(): Promise<void> {
    await setImmediate();
    events.push('database starts');
  }

  onModuleDestroy(): void {
    events.push('database stops');
  }
}

@Module({})
class Root {}

const start = (module: DynamicModule) =>
  NestFactory.createApplicationContext(module, { logger: false, abortOnError: false });

describe('the startup and shutdown order of LockModule', () => {
  beforeEach(() => events.splice(0));

  it.each([
    ["the backend's", true],
    ["the application's", false],
  ])(
    'starts leaders and missed jobs last, and stops them first, with %s connections',
    async (_name, ownsConnections) => {
      const backend = Object.assign(memory({ singleProcess: true }), { ownsConnections });
      await backend.marks!.replace('nightly', undefined, JSON.stringify({ settled: '2020-01-01T00:00:00.000Z' }));
      const app = await start({
        module: Root,
        imports: [LockModule.forRoot({ backend }), ScheduleModule.forRoot()],
        providers: [Feed, Nightly, Database],
      });
      await pollUntil('the leader has started and the job has caught up', async () => {
        const { lastRun } = await app.get(LockService).jobStatus('nightly');
        return lastRun !== undefined && events.includes('leads');
      });
      await app.close();
      expect(events[0]).toBe('database starts');
      expect(events.slice(1, 3).toSorted()).toEqual(['catches up', 'leads']);
      expect(events.slice(3)).toEqual(['leader stops', 'database stops']);
    },
  );

  it.each([
    ['beforeApplicationShutdown', false, 'ran'],
    ['onApplicationShutdown', true, 'ran'],
    // NestJS 10 can close the client's module first, so the locks must end before all such hooks.
    ['onApplicationShutdown', false, IS_NESTJS_10 ? 'LOCK_SHUTDOWN' : 'ran'],
  ])('answers a lock in %s(), with ownsConnections: %s', async (hook, ownsConnections, expected) => {
    let result: unknown;
    const useFactory = (locks: LockService) => ({
      [hook]: async () => (result = await getResultOrCode(() => locks.using('flush', () => 'ran'))),
    });
    const backend = Object.assign(memory({ singleProcess: true }), { ownsConnections });
    const app = await boot({ providers: [{ provide: 'flush', inject: [LockService], useFactory }] }, { backend });
    await app.close();
    expect(result).toBe(expected);
  });

  it('closes the backend before the module that provides its client shuts down', async () => {
    @Injectable()
    class Client implements OnApplicationShutdown {
      onApplicationShutdown(): void {
        events.push('client closes');
      }
    }
    @Module({ providers: [Client], exports: [Client] })
    class ClientModule {}

    const createBackendWithClient = () => {
      const close = () => Promise.resolve(void events.push('backend closes'));
      return Object.assign(memory({ singleProcess: true }), { ownsConnections: false, close });
    };
    const locks = LockModule.forRootAsync({
      imports: [ClientModule],
      inject: [Client],
      useFactory: () => ({ backend: createBackendWithClient() }),
    });
    for (const imports of [[locks], [ClientModule, locks], [locks, ClientModule]]) {
      await (await start({ module: Root, imports })).close();
      expect(events.splice(0)).toEqual(['backend closes', 'client closes']);
    }
  });
});

describe('with a borrowed client', () => {
  class Stock {
    @Locked('stock')
    async count(): Promise<string> {
      return Promise.resolve('ran');
    }
  }

  function createModule(providers: Provider[], exports: string[], global = false): DynamicModule {
    @Module({})
    class Feature {}
    return { module: Feature, providers, exports, global };
  }

  function borrowClient(providers: Provider[], inject: string[]): DynamicModule {
    const imports = [createModule([{ provide: 'client', useValue: {} }, ...providers], ['client'])];
    const backend = Object.assign(memory({ singleProcess: true }), { ownsConnections: false });
    return LockModule.forRootAsync({ imports, inject, useFactory: () => ({ backend }) });
  }

  it("binds a factory's provider in the client's module before its hook, from NestJS 12.8", async () => {
    let result: unknown;
    class Seed extends Stock implements OnModuleInit {
      async onModuleInit(): Promise<void> {
        result = await getResultOrCode(() => this.count());
      }
    }

    const locks = borrowClient([Stock, { provide: Seed, useFactory: () => new Seed() }], ['client']);
    await (await start({ module: Root, imports: [locks] })).close();

    const isBound = IS_NESTJS_10 || isInstalledAtLeast('@nestjs/core', '12.8.0');
    expect(result).toBe(isBound ? 'ran' : 'LOCK_NOT_BOUND');
  });

  it('lets a later global module lock in its last hook, if the options inject from another one that locks', async () => {
    let result: unknown;
    class Audit extends Stock implements OnApplicationShutdown {
      async onApplicationShutdown(): Promise<void> {
        result = await getResultOrCode(() => this.count());
      }
    }

    const audit = createModule([Audit], [], true);
    const settings = createModule([{ provide: 'settings', useValue: {} }, Stock], ['settings'], true);
    const locks = borrowClient([], ['client', 'settings']);
    await (await start({ module: Root, imports: [locks, audit, settings] })).close();

    expect(result).toBe(IS_NESTJS_10 ? 'LOCK_SHUTDOWN' : 'ran');
  });
});
