import { CACHE_MANAGER, CacheModule, type CacheModuleOptions } from '@nestjs/cache-manager';
import { Test } from '@nestjs/testing';
import { createCache } from 'cache-manager';
import { createCache as createCache6 } from 'cache-manager-6';
import { createCache as createCache7 } from 'cache-manager-7';
import { Cacheable, CacheableHooks, createKeyv as createMemory } from 'cacheable';
import type { Keyv } from 'keyv';
import type { DeletableCache } from '../../../lib/core/index.js';
import { gate } from '../../support/core/fixture.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { CachesFixture } from './caches.fixture.js';

type CacheCase = [name: string, create: (shared: Keyv) => DeletableCache | Promise<DeletableCache>];

const MINUTE = 60_000;
const fixture = new CachesFixture();

/** cache-manager 6 and 7 work with Keyv 6, but their types name their own copy of Keyv 5. */
const withStores = (...stores: Keyv[]) => ({ stores: stores as never[] });

async function createNestCache(stores: NonNullable<CacheModuleOptions['stores']>): Promise<DeletableCache> {
  const module = await Test.createTestingModule({ imports: [CacheModule.register({ stores })] }).compile();
  return module.get(CACHE_MANAGER);
}

const SINGLE_LAYER: CacheCase[] = [
  ['Keyv', (shared) => shared],
  ['cache-manager 6', (shared) => createCache6(withStores(shared))],
  ['cache-manager 7', (shared) => createCache7(withStores(shared))],
  ['cache-manager 8', (shared) => createCache({ stores: [shared] })],
];
const TWO_LAYERS: CacheCase[] = [
  ['cache-manager 6 with two stores', (shared) => createCache6(withStores(createMemory(), shared))],
  ['CacheModule with two stores', (shared) => createNestCache([createMemory(), shared])],
  ['cacheable', (shared) => new Cacheable({ secondary: shared })],
  // CacheModule supports a Cacheable as a store, although its types do not.
  ['CacheModule with cacheable', (shared) => createNestCache([new Cacheable({ secondary: shared }) as never])],
];

describe.each(TWO_LAYERS)('memory in front of Redis: %s', (_name, create) => {
  const startProcesses = () =>
    Promise.all(
      [1, 2, 3].map(async () => ({ locks: fixture.createLocker(), cache: await create(fixture.createKeyv()) })),
    );

  it('loads once per expiry, whichever process asks first', async () => {
    const processes = await startProcesses();
    let loads = 0;
    for (let expiry = 1; expiry <= 5; expiry++) {
      for (const { locks, cache } of processes)
        expect(await locks.refresh(cache, 'rates', { fresh: '1m' }, () => ++loads)).toBe(expiry);
      processes.push(processes.shift()!);
      fixture.elapsedMs += MINUTE;
    }
    expect([fixture.warnings, fixture.backgroundErrors]).toEqual([[], []]);
  });

  it('reloads a stale value once per expiry', async () => {
    const processes = await startProcesses();
    let loads = 0;
    for (let expiry = 1; expiry <= 4; expiry++) {
      for (const { locks, cache } of processes) {
        const refresh = () => locks.refresh(cache, 'rates', { fresh: '1m', stale: '1h' }, () => ++loads);
        await pollUntil('the new value', async () => (await refresh()) >= expiry);
      }
      expect(loads).toBe(expiry);
      processes.push(processes.shift()!);
      fixture.elapsedMs += MINUTE;
    }
  });

  it('serves a fresh value from memory', async () => {
    const locks = fixture.createLocker();
    const cache = await create(fixture.createKeyv());
    await locks.refresh(cache, 'rates', { fresh: '1m' }, () => 'first');
    await fixture.server.administer((admin) => admin.flushall());
    expect(await locks.refresh(cache, 'rates', { fresh: '1m' }, () => 'second')).toBe('first');
  });

  it.each([0, false, null])('shares the value %p between processes', async (value) => {
    let loads = 0;
    for (const { locks, cache } of await startProcesses())
      expect(await locks.refresh(cache, 'rates', { fresh: '1m' }, () => (loads++, value))).toBe(value);
    expect([loads, fixture.backgroundErrors]).toEqual([1, []]);
  });
});

it('applies the hooks of cacheable to a value that another process has loaded', async () => {
  const [first, second] = [1, 2].map(() => {
    const cache = new Cacheable({ secondary: fixture.createKeyv() });
    cache.onHook(CacheableHooks.BEFORE_SET, (item) => {
      if (item.key === 'rates') item.value = `encoded ${String(item.value)}`;
    });
    cache.onHook(CacheableHooks.AFTER_GET, ({ key, result }) => {
      if (key === 'rates' && result) result.value = String(result.value).replace('encoded ', '');
    });
    const locks = fixture.createLocker();
    return (value: string) => locks.refresh(cache, 'rates', { fresh: '1m' }, () => value);
  });
  await second!('old');
  fixture.elapsedMs += MINUTE;
  await first!('new');
  expect(await second!('not loaded')).toBe('new');
});

describe.each([...SINGLE_LAYER, ...TWO_LAYERS])('%s', (_name, create) => {
  const setPermissions = (...keyPatterns: string[]) =>
    fixture.server.administer((admin) =>
      admin.call('ACL', 'SETUSER', 'cache', 'on', '>secret', '+@all', 'resetkeys', ...keyPatterns),
    );

  const startProcess = async () => {
    const [locks, cache] = [fixture.createLocker(), await create(fixture.createKeyv())];
    const refresh = (load: () => unknown) => locks.refresh(cache, 'role', { fresh: '1m', stale: '1h' }, load);
    return { locks, cache, refresh };
  };

  // Keyv returns false if its store throws. By default, the Redis store only emits the error, and Keyv returns true.
  it.each([true, false])('notices that Redis rejected a value (throwOnErrors: %p)', async (throwOnErrors) => {
    await setPermissions('~*');
    const url = `redis://cache:secret@${fixture.server.host}:${fixture.server.port}`;
    const cache = await create(fixture.createKeyv(fixture.createStore(url, { throwOnErrors })));
    const locks = fixture.createLocker();
    await locks.refresh(cache, 'rates', { fresh: '1m' }, () => 'old');
    fixture.elapsedMs += MINUTE;

    await setPermissions('%R~*', '~*#date');
    expect(await locks.refresh(cache, 'rates', { fresh: '1m' }, () => 'rejected')).toBe('rejected');
    const otherCache = await create(fixture.createKeyv());
    expect(await fixture.createLocker().refresh(otherCache, 'rates', { fresh: '1m' }, () => 'new')).toBe('new');
    expect(fixture.backgroundErrors.map(String)).toEqual([expect.stringContaining('NOPERM')]);
  });

  it('does not blame a write for the errors of another key', async () => {
    await fixture.server.administer((admin) => admin.rpush('cache::list', 'item'));
    const shared = fixture.createKeyv();
    const errors: unknown[] = [];
    shared.on('error', (error) => errors.push(error));
    const cache = await create(shared);
    const locks = fixture.createLocker();
    let loads = 0;
    const load = () => {
      // The error reply to this read arrives while refresh() writes its value.
      void shared.get('list');
      return ++loads;
    };
    for (let call = 0; call < 3; call++) await locks.refresh(cache, 'rates', { fresh: '1m' }, load);
    expect(String(errors[0])).toContain('WRONGTYPE');
    expect([loads, fixture.backgroundErrors]).toEqual([1, []]);
  });

  it('discards the running load of another process when the key is invalidated', async () => {
    const [loader, writer] = [await startProcess(), await startProcess()];
    const [started, resume] = [gate(), gate()];
    const older = loader.refresh(() => (started.open(), resume.opened.then(() => 'admin')));
    await started.opened;
    await writer.locks.invalidate(writer.cache, 'role');
    const later = Promise.all([loader, writer].map(({ refresh }) => refresh(() => 'guest')));
    resume.open();
    expect([await older, await later]).toEqual(['admin', ['guest', 'guest']]);
    expect([await loader.refresh(() => 'not loaded'), fixture.warnings]).toEqual(['guest', []]);
  });

  it('ignores a value without the current generation, and does not copy it into memory', async () => {
    const [writer, reader] = [await startProcess(), await startProcess()];
    await writer.locks.invalidate(writer.cache, 'role');
    // Imitates the late write of a load from before the invalidation.
    const shared = fixture.createKeyv();
    await shared.set('role', 'admin');
    await shared.set('role#date', JSON.stringify({ at: new Date() }));
    await expect(reader.refresh(() => Promise.reject(new Error('down')))).rejects.toThrow('down');
    expect(await reader.refresh(() => 'guest')).toBe('guest');
  });

  it('does not cache a background reload whose value is deleted', async () => {
    const { refresh, cache } = await startProcess();
    await refresh(() => 'admin');
    fixture.elapsedMs += MINUTE;
    const [started, resume] = [gate(), gate()];
    await refresh(() => (started.open(), resume.opened.then(() => 'admin')));
    await started.opened;
    await ('del' in cache ? cache.del('role') : cache.delete('role'));
    resume.open();
    await fixture.closeLockers();
    expect(await (await startProcess()).refresh(() => 'guest')).toBe('guest');
  });

  it('throws if Redis rejects the writes of invalidate()', async () => {
    await setPermissions('%R~*');
    const url = `redis://cache:secret@${fixture.server.host}:${fixture.server.port}`;
    const cache = await create(fixture.createKeyv(fixture.createStore(url)));
    await expect(fixture.createLocker().invalidate(cache, 'role')).rejects.toMatchObject({ code: 'LOCK_BACKEND' });
  });

  it('caches null, and loads again after the key is deleted', async () => {
    const cache = await create(fixture.createKeyv());
    const locks = fixture.createLocker();
    const refresh = (value: unknown) => locks.refresh(cache, 'user', { fresh: '1m' }, () => value);
    expect([await refresh(null), await refresh('not loaded')]).toEqual([null, null]);
    await ('del' in cache ? cache.del('user') : cache.delete('user'));
    expect(await refresh('created')).toBe('created');
  });
});

it('caches false with cache-manager, whose set() returns the value', async () => {
  const cache = createCache({ stores: [fixture.createKeyv()] });
  const locks = fixture.createLocker();
  const refresh = (value: boolean) => locks.refresh(cache, 'flag', { fresh: '1m' }, () => value);
  expect([await refresh(false), await refresh(true), fixture.backgroundErrors]).toEqual([false, false, []]);
});
