// The setups that the default options refuse: what `strict.allow` accepts, and what a refusal leaves behind.

import { jest } from '@jest/globals';
import { Injectable, Module, type ModuleMetadata, Scope, type Type } from '@nestjs/common';
import { LazyModuleLoader } from '@nestjs/core';
import { Cron, Interval, ScheduleModule, SchedulerRegistry } from '@nestjs/schedule';
import { Test } from '@nestjs/testing';
import {
  Leader,
  type Lease,
  type LockBackend,
  Locked,
  LockModule,
  type LockModuleOptions,
  LockService,
  memory,
  UseLock,
} from 'nestjs-locked';
import { provideFakeLocks } from 'nestjs-locked/testing';
import { ApplicationTransactionRunner } from '../../../lib/nest/service/lock.transactions.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { boot } from '../../support/nest/application.js';

const warnings = captureWarnings();
allowWarnings(/LockService was replaced/, /These (?:methods|@Cron methods) /, /The namespace '.*undefined' contains/);

const untilAborted = ({ signal }: Lease) => new Promise((resolve) => signal.addEventListener('abort', resolve));

function createModule(metadata: ModuleMetadata): Type {
  @Module(metadata)
  class Feature {}
  return Feature;
}

/** Imitates a backend with a connection. */
function createConnectedBackend(): LockBackend & { isOpen: boolean } {
  const backend = Object.assign(memory(), {
    name: 'connected',
    isOpen: true,
    close: async () => void (backend.isOpen = false),
  });
  return backend;
}

@Injectable()
@UseLock(() => 'order')
class Service {
  run(): string {
    return 'done';
  }
}

class Orders {
  @Locked('order')
  async pay(): Promise<void> {}
}

class Override extends Orders {
  override async pay(): Promise<void> {}
}

class PlainCron {
  @Cron('0 3 * * *')
  @Locked('settle')
  async settle(): Promise<void> {}
}

class Report {
  @Cron('0 3 * * *')
  @Locked('report', { once: 'tick' })
  async write(): Promise<void> {}
}

class Feed {
  @Leader('feed')
  async follow(lease: Lease): Promise<void> {
    await untilAborted(lease);
  }
}

class MethodNamespace {
  @Locked('order', { namespace: 'method-undefined' })
  async pay(): Promise<void> {}
}

class LeaderNamespace {
  @Leader('feed', { namespace: 'leader-undefined' })
  async follow(lease: Lease): Promise<void> {
    await untilAborted(lease);
  }
}

type Setup = (options: LockModuleOptions) => ModuleMetadata;

const importLocks = (options: LockModuleOptions) =>
  createModule({ imports: [LockModule.forRoot({ backend: memory(), ...options, isGlobal: false })] });

const SETUPS: [title: string, id: string, setup: Setup][] = [
  ['@UseLock on a service', 'module-no-interceptors', () => ({ providers: [Service] })],
  ['an unlocked override', 'module-unlocked-override', () => ({ providers: [Override] })],
  ['a @Cron with a plain lock', 'job-plain-lock', () => ({ providers: [PlainCron] })],
  ['two instances of a job', 'job-shared-key', () => ({ providers: [Report, { provide: 'b', useClass: Report }] })],
  ['two memory backends', 'module-separate-memory', (options) => ({ imports: [options, options].map(importLocks) })],
  ["`undefined` in a method's namespace", 'key-namespace-missing-value', () => ({ providers: [MethodNamespace] })],
  ["`undefined` in a leader's namespace", 'key-namespace-missing-value', () => ({ providers: [LeaderNamespace] })],
  [
    "`undefined` in a module's namespace",
    'key-namespace-missing-value',
    (options) => ({ imports: [importLocks({ ...options, namespace: 'shop-undefined' })] }),
  ],
];

function start({ imports = [], ...metadata }: ModuleMetadata, options: LockModuleOptions) {
  return boot({ ...metadata, imports: [ScheduleModule.forRoot(), ...imports] }, options);
}

/** Also asserts that nothing remains that would keep the process alive. */
async function expectRefusal(metadata: ModuleMetadata, message: string | RegExp): Promise<void> {
  const backend = createConnectedBackend();
  const addCronJob = jest.spyOn(SchedulerRegistry.prototype, 'addCronJob');
  const error = await start(metadata, { backend }).then(
    (app) => app.close(),
    (reason: unknown) => reason,
  );

  expect(error).toMatchObject({ name: 'LockUsageError', message: expect.stringMatching(message) });
  expect(backend.isOpen).toBe(false);
  expect(addCronJob).not.toHaveBeenCalled();
}

afterEach(() => jest.restoreAllMocks());

describe.each(SETUPS)('%s', (_, id, setup) => {
  it('is refused, and leaves nothing open', () => expectRefusal(setup({}), `'${id}'`));

  it.each([{ allow: [id] }, false])('starts with `strict: %j`', async (strict) => {
    const app = await start(setup({ strict }), { backend: createConnectedBackend(), strict });
    expect(await app.get(LockService).using('key', () => 'ran')).toBe('ran');
    await app.close();
  });
});

describe('a setup that no correct program has is refused, and leaves nothing open:', () => {
  it('a request-scoped LockModule', async () => {
    const tenant = { provide: 'tenant', scope: Scope.REQUEST, useFactory: () => 'eu' };
    const locks = LockModule.forRootAsync({
      isGlobal: false,
      imports: [createModule({ providers: [tenant], exports: ['tenant'] })],
      inject: ['tenant'],
      useFactory: () => ({ backend: memory(), strict: false }),
    });
    await expectRefusal({ imports: [createModule({ imports: [locks] })] }, /^LockModule is request-scoped/);
  });

  it('a request-scoped leader', async () => {
    const feed = { provide: Feed, useClass: Feed, scope: Scope.REQUEST };
    await expectRefusal({ providers: [feed, Report] }, /^Feed\.follow is a @Leader, but its class is request-scoped/);
  });

  it('two jobs with one key', async () => {
    class Summary extends Report {}
    await expectRefusal(
      { providers: [Report, Summary] },
      /^The jobs Report\.write and Summary\.write use the same key/,
    );
  });
});

it('refuses `memory:` in staging, unless the URL declares a single process', async () => {
  jest.replaceProperty(process, 'env', { ...process.env, NODE_ENV: 'staging' });
  const compile = (backend: string) =>
    Test.createTestingModule({ imports: [LockModule.forRoot({ backend })] }).compile();

  await expect(compile('memory:')).rejects.toThrow("'memory-deployed'");
  const module = await compile('memory:?singleProcess=true');
  await module.close();
});

it('closes the backend if the check of the data sources fails', async () => {
  const backend = createConnectedBackend();
  jest.spyOn(ApplicationTransactionRunner.prototype, 'checkAtStartup').mockRejectedValue(new Error('refused'));

  await expect(boot({}, { backend })).rejects.toThrow('refused');
  expect(backend.isOpen).toBe(false);
});

it('opens no backend for an import whose options arrive after a refusal', async () => {
  const backend = createConnectedBackend();
  const ping = jest.spyOn(backend, 'ping');
  let provideOptions!: (options: LockModuleOptions) => void;
  const options = new Promise<LockModuleOptions>((resolve) => (provideOptions = resolve));

  const imports = [LockModule.forRootAsync({ useFactory: () => options })];
  await expect(boot({ imports }, { backend: memory(), namespace: 'undefined' })).rejects.toThrow('The namespace');
  provideOptions({ backend });
  await new Promise(setImmediate);
  expect(ping).not.toHaveBeenCalled();
});

describe('a correct setup starts without a warning:', () => {
  class Poller {
    @Interval(60_000)
    @Locked('poll')
    async poll(): Promise<void> {}
  }

  it.each<[string, ModuleMetadata, LockModuleOptions]>([
    ['@Interval with a plain lock', { providers: [Poller] }, {}],
    ["a module's `maxHold`, also with jobs and leaders", { providers: [Orders, Report, Feed] }, { maxHold: '30s' }],
  ])('%s', async (_, metadata, options) => {
    const app = await start(metadata, { backend: memory(), ...options });
    await app.close();
    expect(warnings).toEqual([]);
  });
});

describe('a testing module', () => {
  const providers = [Service, Override, PlainCron, MethodNamespace];
  const createBuilder = () =>
    Test.createTestingModule({
      imports: [ScheduleModule.forRoot(), LockModule.forRoot({ backend: memory() })],
      providers,
    });

  it('is refused by init(), as the application would be', async () => {
    const module = await createBuilder().compile();
    await expect(module.init()).rejects.toThrow('nestjs-locked refuses');
  });

  it.each([
    ['fake locks', () => provideFakeLocks().locks],
    ['a mock', () => ({})],
  ])("only warns if LockService is replaced by %s, without the application's `strict`", async (_, create) => {
    const module = await createBuilder().overrideProvider(LockService).useValue(create()).compile();
    await module.init();
    await module.close();
    expect(warnings).toContainEqual(expect.stringContaining('run without its lock: Override.pay.'));
  });

  it('starts with fake locks in place of LockModule', async () => {
    const fake = provideFakeLocks();
    const module = await Test.createTestingModule({ providers: [...providers, Feed, ...fake.providers] }).compile();
    await module.init();
    await module.get(PlainCron).settle();
    await module.close();
    expect(fake.keys).toEqual(['settle']);
  });
});

describe('a lazily loaded module', () => {
  /** Returns the error of the load, after it has checked that the application still locks. */
  async function load(lazy: ModuleMetadata, running: ModuleMetadata = {}, options: LockModuleOptions = {}) {
    const app = await boot(running, { backend: memory(), ...options });
    const locks = app.get(LockService);
    const loading = app.get(LazyModuleLoader).load(() => createModule(lazy), { logger: false });
    const error = await loading.then(() => undefined, String);

    expect(await locks.using('key', () => 'ran')).toBe('ran');
    await app.close();
    return error;
  }

  it('is refused if it has a @Leader', async () => {
    expect(await load({ providers: [Feed] })).toMatch(/Feed\.follow .*never run.*'leader-never-runs'/);
  });

  it('causes a warning if its @Leader is allowed', async () => {
    class Allowed extends Feed {}
    expect(await load({ providers: [Allowed] }, {}, { strict: { allow: ['leader-never-runs'] } })).toBeUndefined();
    expect(warnings).toEqual([expect.stringMatching(/^NESTJS_LOCKED_LEADER Allowed\.follow .*never run/)]);
  });

  it('loads if its @Leader already runs', async () => {
    const shared = createModule({ providers: [Feed] });
    expect(await load({ imports: [shared], providers: [Feed] }, { imports: [shared] })).toBeUndefined();
  });

  it('is refused if it has its own memory backend', async () => {
    expect(await load({ imports: [importLocks({})] })).toMatch(/own memory backend.*'module-separate-memory'/);
  });
});
