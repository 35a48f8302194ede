// NestJS calls no hooks of a lazily loaded module. NestJS 10 also creates the providers of a running module again when a
// lazily loaded module imports it.
import { once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { type DynamicModule, Injectable, Module, type ModuleMetadata, type Type } from '@nestjs/common';
import { LazyModuleLoader, NestFactory } from '@nestjs/core';
import { ScheduleModule } from '@nestjs/schedule';
import { LockBackendError, Locked, LockModule, LockService, memory } from 'nestjs-locked';
import { Gate } from '../../support/gate.js';
import { getResultOrCode } from '../../support/nest/application.js';
import { IS_NESTJS_10 } from '../../support/nestjs-version.js';

const OPTIONS = { backend: 'memory:', isGlobal: false };

let events: string[];
beforeEach(() => void (events = []));

@Injectable()
class Hooks {
  onModuleDestroy(): void {
    events.push('onModuleDestroy');
  }

  onApplicationShutdown(): void {
    events.push('onApplicationShutdown');
  }
}

function createModule(metadata: ModuleMetadata): Type {
  @Module(metadata)
  class Feature {}
  return Feature;
}

async function start(...imports: (Type | DynamicModule)[]) {
  const root = createModule({ imports, providers: [Hooks] });
  const app = await NestFactory.createApplicationContext(root, { logger: false, abortOnError: false });
  const load = (metadata: ModuleMetadata) => app.get(LazyModuleLoader).load(() => createModule(metadata));
  return { app, load, locks: app.get(LockService) };
}

describe('after a lazily loaded module has failed, app.close() runs the hooks and closes the Locker', () => {
  @Injectable()
  class Broken {
    constructor() {
      throw new Error('broken');
    }
  }
  const rejecting = { provide: 'client', useFactory: () => Promise.reject(new Error('broken')) };

  it.each<[string, ModuleMetadata]>([
    ['a constructor throws', { providers: [Broken] }],
    ['a factory rejects', { providers: [rejecting] }],
    ['a dependency is missing', { providers: [{ provide: 'client', inject: ['broken'], useFactory: () => ({}) }] }],
    ['it also imports LockModule', { imports: [LockModule.forRoot(OPTIONS)], providers: [rejecting] }],
    ['its LockModule has invalid options', { imports: [LockModule.forRoot({ ...OPTIONS, lease: 'broken' })] }],
  ])('if %s', async (_name, metadata) => {
    const { app, load, locks } = await start(LockModule.forRoot(OPTIONS), ScheduleModule.forRoot());
    await expect(load(metadata)).rejects.toThrow('broken');
    await app.close();
    expect(events).toEqual(['onModuleDestroy', 'onApplicationShutdown']);
    expect(await getResultOrCode(() => locks.using('key', () => 'ran'))).toBe('LOCK_SHUTDOWN');
  });
});

describe.each<[string, () => { running: Type | DynamicModule; lazy: Type | DynamicModule }]>([
  ['with the same options', () => ({ running: LockModule.forRoot(OPTIONS), lazy: LockModule.forRoot(OPTIONS) })],
  [
    'with a backend of its own',
    () => ({
      running: LockModule.forRoot(OPTIONS),
      // Another name, because two memory backends would cause a warning.
      lazy: LockModule.forRoot({ ...OPTIONS, backend: Object.assign(memory(), { name: 'other' }) }),
    }),
  ],
  [
    'through a running module',
    () => {
      const shared = createModule({ imports: [LockModule.forRoot(OPTIONS)], exports: [LockModule] });
      return { running: shared, lazy: shared };
    },
  ],
])('if a lazily loaded module imports LockModule %s, app.close()', (_name, createImports) => {
  /** Returns the LockServices of the running module and of the lazily loaded one. */
  async function startAndLoad() {
    const { running, lazy } = createImports();
    const { app, load, locks } = await start(running);
    const feature = await load({ imports: [lazy], providers: [{ provide: 'locks', useExisting: LockService }] });
    return { app, services: [locks, feature.get<LockService>('locks')] };
  }

  it('stops the leaders, and lets running calls finish before onApplicationShutdown()', async () => {
    const { app, services } = await startAndLoad();
    const calls: Promise<unknown>[] = [];
    for (const [index, locks] of services.entries()) {
      const [leading, stopped] = [new Gate(), new Gate()];
      const election = locks.lead(`leader:${index}`, async (lease) => {
        leading.open();
        await once(lease.signal, 'abort');
        stopped.open();
      });
      const running = new Gate();
      const call = locks.using(`call:${index}`, async () => {
        running.open();
        await stopped.opened;
        // NestJS would reach the last hook within this turn of the event loop.
        await setImmediate();
        events.push('finished');
      });
      calls.push(election, call);
      await Promise.all([leading.opened, running.opened]);
    }
    await app.close();
    expect(events).toEqual(['onModuleDestroy', 'finished', 'finished', 'onApplicationShutdown']);
    await Promise.all(calls);
  });

  it('closes every Locker', async () => {
    const { app, services } = await startAndLoad();
    await app.close();
    for (const locks of services)
      expect(await getResultOrCode(() => locks.using('key', () => 'ran'))).toBe('LOCK_SHUTDOWN');
  });
});

it('a lazy import with the same options shares the Locker, so a nested call joins its caller', async () => {
  const { app, load, locks } = await start(LockModule.forRoot(OPTIONS));
  const providers = [{ provide: 'locks', useExisting: LockService }];
  const lazyLocks = (await load({ imports: [LockModule.forRoot(OPTIONS)], providers })).get<LockService>('locks');
  const isJoined = await locks.using('key', (outer) =>
    lazyLocks.using('key', { wait: 0 }, (inner) => inner.signal === outer.signal),
  );
  await app.close();
  expect(isJoined).toBe(true);
});

it('a lazy import whose backend has failed its checks can be repeated', async () => {
  const { app, load } = await start(LockModule.forRoot(OPTIONS));
  const refusals = [new LockBackendError('The table is missing.', { backend: 'other', outcome: 'not-applied' })];
  const ping = (): Promise<void> => (refusals.length > 0 ? Promise.reject(refusals.pop()!) : Promise.resolve());
  const backend = Object.assign(memory(), { name: 'other', ping });
  const providers = [{ provide: 'locks', useExisting: LockService }];
  const loadFeature = () => load({ imports: [LockModule.forRoot({ ...OPTIONS, backend })], providers });
  await expect(loadFeature()).rejects.toThrow('The table is missing.');
  const locks = (await loadFeature()).get<LockService>('locks');
  const result = await getResultOrCode(() => locks.using('key', () => 'ran'));
  await app.close();
  expect(result).toBe('ran');
});

it('a lazy import that could not create its Locker does not fail a later one', async () => {
  const { app, load } = await start(LockModule.forRoot(OPTIONS));
  const options = { ...OPTIONS, backend: Object.assign(memory(), { name: 'other' }) };
  await expect(load({ imports: [LockModule.forRoot({ ...options, lease: 'broken' })] })).rejects.toThrow('broken');
  await expect(load({ imports: [LockModule.forRoot(options)] })).resolves.toBeDefined();
  await app.close();
});

it("binds a factory's instance in a module that an earlier onModuleInit() has loaded", async () => {
  class Plugin {
    @Locked('plugin')
    async run(): Promise<string> {
      return 'ran';
    }
  }

  @Injectable()
  class Host {
    plugin: Plugin | undefined;

    constructor(private readonly loader: LazyModuleLoader) {}

    async onModuleInit(): Promise<void> {
      const providers = [{ provide: Plugin, useFactory: () => new Plugin() }];
      const feature = await this.loader.load(() => createModule({ providers }));
      this.plugin = feature.get(Plugin);
    }
  }

  const host = { module: createModule({ providers: [Host] }), global: true };
  const { app } = await start(host, LockModule.forRoot({ backend: 'memory:' }));
  const result = await getResultOrCode(() => app.get(Host).plugin!.run());
  await app.close();
  // NestJS 10 calls the hook of LockModule first, and a module that is loaded after that hook is not scanned.
  expect(result).toBe(IS_NESTJS_10 ? 'LOCK_NOT_BOUND' : 'ran');
});
