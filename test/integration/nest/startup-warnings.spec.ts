import { jest } from '@jest/globals';
import { Injectable, Logger, Module, Scope, type Type } from '@nestjs/common';
import { DiscoveryService } from '@nestjs/core';
import { Cron, CronExpression, Interval } from '@nestjs/schedule';
import { Test } from '@nestjs/testing';
import { Locked, LockModule, type LockModuleOptions, LockService, memory } from 'nestjs-locked';
import { getShortestInterval } from '../../../lib/nest/schedule/method.schedule.js';

let warnings: string[];

beforeEach(() => {
  warnings = [];
  jest.spyOn(Logger.prototype, 'warn').mockImplementation((message: unknown) => void warnings.push(String(message)));
});
afterEach(() => jest.restoreAllMocks());

async function boot(...providers: Type[]): Promise<void> {
  const imports = [LockModule.forRoot({ backend: memory() })];
  const app = await Test.createTestingModule({ imports, providers }).compile();
  await app.init();
  await app.close();
}

class Orders {
  @Locked('order:<id>')
  pay(id: string): Promise<string> {
    return Promise.resolve(id);
  }
}

describe('minHold of a scheduled method', () => {
  it('causes a warning when the lock is still held at the start of the next run', async () => {
    @Injectable()
    class Jobs {
      @Cron(CronExpression.EVERY_MINUTE)
      @Locked('settle', { wait: 0, onBusy: 'skip', minHold: '1m' })
      settle(): Promise<void> {
        return Promise.resolve();
      }

      @Interval(10_000)
      @Locked('sync', { wait: 0, onBusy: 'skip', minHold: '5s' })
      sync(): Promise<void> {
        return Promise.resolve();
      }
    }
    await boot(Jobs);
    expect(warnings).toEqual([
      expect.stringMatching(
        /^These scheduled methods will skip runs.*Jobs\.settle \(minHold 60000 ms, a run every 60000 ms\)\./,
      ),
    ]);
  });

  it.each<[string, number | undefined]>([
    ['* * * * * *', 1_000],
    ['*/10 * * * * *', 10_000],
    ['0 */5 * * * *', 300_000],
    ['* * * * *', 60_000],
    ['*/7 * * * *', 240_000],
    ['0 0-23/2 * * *', 7_200_000],
    ['30 9,17 * * 1-5', 28_800_000],
    ['0 3 * * *', 86_400_000],
    ['5 4 3', undefined],
    ['0 NOON * * *', undefined],
    ['61 * * * * *', undefined],
    ['@hourly', 3_600_000],
    ['@weekdays', 86_400_000],
  ])('is compared with the shortest interval of %s: %s ms', (expression, expected) => {
    class Job {
      @Cron(expression)
      run(): void {
        return undefined;
      }
    }
    expect(getShortestInterval(Object.getOwnPropertyDescriptor(Job.prototype, 'run')?.value as object)).toBe(expected);
  });
});

describe('LockModule in two feature modules', () => {
  const createFeatureModule = (options: LockModuleOptions): Type => {
    @Module({ imports: [LockModule.forRoot({ ...options, isGlobal: false })] })
    class Feature {
      constructor(readonly locks: LockService) {}
    }
    return Feature;
  };

  /** Whether the second module can acquire a key while the first module holds it. */
  async function canOverlap(firstModule: Type, secondModule: Type): Promise<boolean> {
    const app = await Test.createTestingModule({ imports: [firstModule, secondModule] }).compile();
    await app.init();
    const [first, second] = [firstModule, secondModule].map(
      (module) => app.get<{ readonly locks: LockService }>(module).locks,
    );
    const held = await first!.acquire('order:7');
    const lease = await second!.tryAcquire('order:7');
    await lease?.release();
    await held.release();
    await app.close();
    return lease !== undefined;
  }

  it('shares the locks between both modules', async () => {
    expect(
      await canOverlap(createFeatureModule({ backend: 'memory:' }), createFeatureModule({ backend: 'memory:' })),
    ).toBe(false);
    expect(warnings).toEqual([]);
  });

  it('shares the backend, and warns, when the options differ', async () => {
    const withLongLease = createFeatureModule({ backend: 'memory:', lease: '1m' });
    expect(await canOverlap(createFeatureModule({ backend: 'memory:' }), withLongLease)).toBe(false);
    expect(warnings).toEqual([
      expect.stringMatching(/imported more than once, with different options for the same backend/),
    ]);
  });

  it('warns about two memory backends that both imports allow, whose locks do not exclude each other', async () => {
    const createModule = (allow = ['module-separate-memory']) =>
      createFeatureModule({ backend: memory(), strict: { allow } });

    await expect(canOverlap(createModule(), createModule([]))).rejects.toThrow('its own memory backend');
    expect(await canOverlap(createModule(), createModule())).toBe(true);
    expect(warnings).toEqual([expect.stringMatching(/each time with its own memory backend/)]);
  });
});

describe('a dependency of forRootAsync()', () => {
  async function bootWithScope(scope: Scope): Promise<void> {
    @Module({
      providers: [
        { provide: 'tenant', scope, useFactory: () => 'eu' },
        { provide: 'config', inject: ['tenant'], useFactory: (namespace: string) => ({ namespace }) },
      ],
      exports: ['config'],
    })
    class Config {}
    const useFactory = (config: { namespace: string }) => ({ backend: memory(), ...config });
    const imports = [LockModule.forRootAsync({ imports: [Config], inject: ['config'], useFactory })];
    const app = await Test.createTestingModule({ imports, providers: [Orders] }).compile();
    await app.init();
    await app.close();
  }

  it('fails the startup if it depends on a request-scoped provider', async () => {
    await expect(bootWithScope(Scope.REQUEST)).rejects.toThrow(
      /^LockModule is request-scoped.* Inject only singletons/,
    );
  });

  it.each([Scope.DEFAULT, Scope.TRANSIENT])('causes no warning in the scope %s', async (scope) => {
    await bootWithScope(scope);
    expect(warnings).toEqual([]);
  });
});

// NestJS itself needs the method, so this imitation hides it only from the users of DiscoveryService.
it('fails the startup with a clear error if NestJS has no `isDependencyTreeStatic`', async () => {
  const getProviders = Reflect.get(DiscoveryService.prototype, 'getProviders');
  jest.spyOn(DiscoveryService.prototype, 'getProviders').mockImplementation(function (this: DiscoveryService) {
    const hidden = { isDependencyTreeStatic: { value: undefined } };
    return getProviders.call(this).map((wrapper) => Object.create(wrapper, hidden) as typeof wrapper);
  });

  await expect(boot(Orders)).rejects.toThrow(
    /relies on `InstanceWrapper\.isDependencyTreeStatic`.* Update nestjs-locked/,
  );
});
