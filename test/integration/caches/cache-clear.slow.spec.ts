import { createKeyv } from '@keyv/redis';
import { type Cache, CACHE_MANAGER, CacheModule, type CacheModuleOptions } from '@nestjs/cache-manager';
import { createObserveModule } from '@nestjs/observe';
import { Test, type TestingModule } from '@nestjs/testing';
import { Cacheable } from 'cacheable';
import { Redis } from 'ioredis';
import { Keyv } from 'keyv';
import { createClient } from 'redis';
import { redis } from '../../../lib/backends/redis/index.js';
import { LockModule, type LockModuleOptions, LockService, memory } from '../../../lib/index.js';
import { getLocker } from '../../../lib/nest/service/lock.service.js';
import { refusalOf } from '../../support/refusal-of.js';
import { CachesFixture } from './caches.fixture.js';

const WARNING = expect.stringMatching(/clear\(\).* 127\.0\.0\.1:\d+\/0.*`namespace`/) as unknown;
const fixture = new CachesFixture();

describe('CacheModule and LockModule on one Redis server', () => {
  let app: TestingModule;
  afterEach(() => app.close());

  async function start(cache: CacheModuleOptions, locks: LockModuleOptions = { backend: fixture.server.url }) {
    app = await Test.createTestingModule({
      imports: [LockModule.forRoot({ strict: false, ...locks }), CacheModule.register(cache)],
    }).compile();
    await app.init();
  }

  /** Clears the cache, and reports what another process can then do. */
  async function clearCache(): Promise<{ acquiresHeldLock: boolean; runsJobAgain: boolean }> {
    const [locks, other] = [app.get(LockService), fixture.createLocker()];
    const cache = app.get<Cache>(CACHE_MANAGER);
    let runs = 0;
    await locks.refresh(cache, 'rates', { fresh: '1m' }, () => 1);
    await locks.once('migration', () => runs++);
    const held = await locks.acquire('order');
    await cache.clear();
    expect(await cache.get('rates')).toBeUndefined();
    const second = await other.tryAcquire('order');
    await other.once('migration', () => runs++);
    await Promise.allSettled([held.release(), second?.release()]);
    return { acquiresHeldLock: Boolean(second), runsJobAgain: runs > 1 };
  }

  it('warns once, at startup, if clear() would delete locks and job records', async () => {
    await start({ stores: [fixture.createStore()] });
    expect(fixture.warnings).toEqual([WARNING]);
    expect(fixture.warnings[0]).not.toContain('password');
    expect(await clearCache()).toEqual({ acquiresHeldLock: true, runsJobAgain: true });
    expect(fixture.warnings).toEqual([WARNING]);
  });

  it('fails the startup and each refresh() by default, also after another application has warned', async () => {
    const [id, backend] = ['cache-clear-deletes-locks', fixture.server.url];
    await start({ stores: [fixture.createStore()] }, { backend, strict: { allow: [id] } });
    expect(fixture.warnings).toEqual([WARNING]);
    const cache = app.get<Cache>(CACHE_MANAGER);
    const strict = await Test.createTestingModule({
      imports: [LockModule.forRoot({ backend })],
      providers: [{ provide: CACHE_MANAGER, useValue: cache }],
    }).compile();
    const locks = strict.get(LockService);
    try {
      for (const key of ['a', 'b'])
        await expect(locks.refresh(cache, key, { fresh: '1m' }, () => 1)).rejects.toMatchObject(refusalOf(id));
      await expect(strict.init()).rejects.toMatchObject(refusalOf(id));
    } finally {
      await getLocker(locks, 'default', 'the test')?.close();
    }
  });

  it('checks a backend behind the Proxy of @nestjs/observe', async () => {
    const backend = redis({ url: fixture.server.url });
    const injected = createObserveModule().ObserveInstrument!.instanceDecorator(backend) as typeof backend;
    await start({ stores: [fixture.createStore()] }, { backend: injected });
    expect(fixture.warnings).toEqual([WARNING]);
  });

  it('checks a backend with a valkey:// URL', async () => {
    await start({ stores: [fixture.createStore()] }, { backend: fixture.server.url.replace('redis:', 'valkey:') });
    expect(fixture.warnings).toEqual([WARNING]);
  });

  it('checks every backend of the module', async () => {
    await start({ stores: [fixture.createStore()] }, { backends: { default: memory(), ledger: fixture.server.url } });
    expect(fixture.warnings).toEqual([WARNING]);
  });

  it.each<[string, (url: string) => CacheModuleOptions]>([
    ['a namespace, as in the guide', (url) => ({ stores: [createKeyv(url, { namespace: 'cache' })] })],
    ['a namespace on its store', () => ({ stores: [Object.assign(fixture.createStore(), { namespace: 'cache' })] })],
    ['another database', (url) => ({ stores: [fixture.createStore(`${url}/1`)] })],
  ])('keeps locks and job records, and does not warn, if the cache has %s', async (_name, getOptions) => {
    await start(getOptions(fixture.server.adminUrl));
    expect(await clearCache()).toEqual({ acquiresHeldLock: false, runsJobAgain: false });
    expect(fixture.warnings).toEqual([]);
  });
});

it.each(['url', 'connection', 'ioredis', 'node-redis'] as const)(
  'refresh() warns once about a cache without a namespace in the database of the locks (%s)',
  async (kind) => {
    const { url, port } = fixture.server;
    const ioredis = new Redis(url);
    const nodeRedis = await createClient({ url }).connect();
    const targets = {
      url: { url: url.replace('127.0.0.1', 'localhost') },
      connection: { connection: { host: '127.0.0.1', port, username: 'locker', password: 'password-of-locker' } },
      ioredis: { client: ioredis },
      'node-redis': { client: nodeRedis },
    };
    try {
      const locks = fixture.createLocker(redis(targets[kind]), { strict: false });
      const cache = new Cacheable({ secondary: new Keyv({ store: fixture.createStore(), namespace: '' }) });
      for (const key of ['a', 'b']) await locks.refresh(cache, key, { fresh: '1m' }, () => 1);
      expect(fixture.warnings).toEqual([WARNING]);
    } finally {
      await fixture.closeLockers();
      await Promise.all([ioredis.quit(), nodeRedis.close()]);
    }
  },
);
