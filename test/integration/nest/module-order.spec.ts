import { once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import {
  type DynamicModule,
  Injectable,
  Module,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
  type OnModuleDestroy,
} from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { Leader, type Lease, Locked, LockModule, LockService, memory } from 'nestjs-locked';
import { askUntil } from '../../support/timing/ask-until.js';

const heard: string[] = [];

@Injectable()
class Feed {
  @Leader('feed')
  async follow({ signal }: Lease): Promise<void> {
    heard.push('leads');
    if (!signal.aborted) await once(signal, 'abort');
    heard.push('told to end');
  }
}

@Injectable()
class Nightly {
  @Cron('0 0 3 * * *', { timeZone: 'UTC' })
  @Locked('nightly', { once: 'tick', catchUp: '2d' })
  async run(): Promise<void> {
    heard.push('catches up');
    return Promise.resolve();
  }
}

/** What leaders and jobs work with. */
@Injectable()
class Database implements OnApplicationBootstrap, OnModuleDestroy {
  async onApplicationBootstrap(): Promise<void> {
    await setImmediate();
    heard.push('database starts');
  }

  onModuleDestroy(): void {
    heard.push('database ends');
  }
}

@Module({})
class Root {}

const start = (module: DynamicModule) =>
  NestFactory.createApplicationContext(module, { logger: false, abortOnError: false });

describe('LockModule among the other modules', () => {
  beforeEach(() => heard.splice(0));

  it.each([
    ['the store’s own', true],
    ['the application’s', false],
  ])(
    'on %s connections: leaders and missed jobs begin last, and are told to end first',
    async (_whose, ownsConnections) => {
      const backend = Object.assign(memory({ singleProcess: true }), { ownsConnections });
      await backend.marks!.replace('nightly', undefined, JSON.stringify({ settled: '2020-01-01T00:00:00.000Z' }));
      const app = await start({
        module: Root,
        imports: [LockModule.forRoot({ backend }), ScheduleModule.forRoot()],
        providers: [Feed, Nightly, Database],
      });
      await askUntil('it leads, and has caught up', async () => {
        const { lastRun } = await app.get(LockService).jobStatus('nightly');
        return lastRun !== undefined && heard.includes('leads');
      });
      await app.close();
      expect(heard[0]).toBe('database starts');
      expect(heard.slice(1, 3).toSorted()).toEqual(['catches up', 'leads']);
      expect(heard.slice(3)).toEqual(['told to end', 'database ends']);
    },
  );

  it('gives the keys back over a client before the module that it comes from closes it', async () => {
    @Injectable()
    class Client implements OnApplicationShutdown {
      onApplicationShutdown(): void {
        heard.push('client closes');
      }
    }
    @Module({ providers: [Client], exports: [Client] })
    class ClientModule {}

    const overClient = () => {
      const close = () => Promise.resolve(void heard.push('locks end'));
      return Object.assign(memory({ singleProcess: true }), { ownsConnections: false, close });
    };
    const locks = LockModule.forRootAsync({
      imports: [ClientModule],
      inject: [Client],
      useFactory: () => ({ backend: overClient() }),
    });
    for (const imports of [[locks], [ClientModule, locks], [locks, ClientModule]]) {
      await (await start({ module: Root, imports })).close();
      expect(heard.splice(0)).toEqual(['locks end', 'client closes']);
    }
  });
});
