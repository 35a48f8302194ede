import { provideFakeLocks } from 'nestjs-locked/testing';
import {
  LockBackendError,
  type Locker,
  LockKeyError,
  LockOptionsError,
  type RefreshOptions,
} from '../../../lib/core/index.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { FakeCache } from '../../support/core/fake-cache.js';
import { blackhole, fails, never } from '../../support/core/faulty-backend.js';
import { failure, Fixture, gate, watch } from '../../support/core/fixture.js';

const MINUTE = 60_000;
const TIMES = { fresh: '5m', stale: '1h' } as const;

const warnings = captureWarnings();
let fixture: Fixture;
let cache: FakeCache;
/** Each Locker simulates a process: one that loads, one that changes the role, and one that reads it. */
let loader: Locker, writer: Locker, reader: Locker;
/** The row in the database. */
let role: string;

beforeEach(() => {
  fixture = new Fixture();
  cache = new FakeCache(fixture.clock);
  [loader, writer, reader] = [fixture.locker, fixture.createLocker(), fixture.createLocker()];
  role = 'admin';
});

afterEach(() => expect(warnings).toEqual([]));

async function advance(ms: number): Promise<void> {
  await fixture.clock.advance(ms);
  await fixture.settle();
}

const read = (locker: Locker, options: RefreshOptions = TIMES) => locker.refresh(cache, 'role', options, () => role);

/** Starts a load that reads the role at once, and returns it when the test says so. */
async function startSlowLoad(locker = loader, options: RefreshOptions = TIMES) {
  const { opened, open } = gate();
  const call = watch(
    locker.refresh(cache, 'role', options, async () => {
      const value = role;
      await opened;
      return value;
    }),
  );
  await fixture.settle();

  const finish = async (): Promise<void> => {
    open();
    await advance(1_000);
  };

  return { call, finish };
}

async function cacheStaleRole(): Promise<void> {
  await read(loader);
  await advance(5 * MINUTE);
}

async function revoke(): Promise<void> {
  role = 'guest';
  await writer.invalidate(cache, 'role');
}

/** Delays the next write of the value, as a pause of the process just before it does. */
function delayNextWrite(): () => Promise<void> {
  const { opened, open } = gate();
  cache.fault = (operation, key) => {
    if (operation !== 'set' || key !== 'role') return undefined;
    cache.fault = undefined;
    return opened;
  };

  return async () => {
    open();
    await fixture.settle();
  };
}

describe('locks.invalidate', () => {
  it('deletes a fresh value, and the next value is cached as usual', async () => {
    await read(loader);
    await revoke();
    expect([await cache.get('role'), await read(reader)]).toEqual([undefined, 'guest']);
    role = 'not loaded';
    expect([await read(loader), await cache.get('role')]).toEqual(['guest', 'guest']);
    await advance(25 * 60 * MINUTE);
    expect(await cache.get('role#date#date')).toBeUndefined();
  });

  it('removes a cached null from a cache that returns null for a miss', async () => {
    cache = new FakeCache(fixture.clock, null);
    await loader.refresh(cache, 'role', TIMES, () => null);
    await revoke();
    expect(await read(reader)).toBe('guest');
  });

  it.each<[string, () => unknown]>([
    ['a first load', () => undefined],
    ['a background reload', cacheStaleRole],
    ['a load after an earlier invalidation', () => writer.invalidate(cache, 'role')],
    ['a load without the lock', () => (fixture.backend.always.acquire = fails(new Error('down')))],
  ])('discards %s, without waiting for it', async (_, prepare) => {
    await prepare();
    const { call, finish } = await startSlowLoad(loader, { ...TIMES, wait: 0 });
    await revoke();
    const writes = cache.written.length;
    await finish();
    expect([call.value, cache.written.length, await read(reader)]).toEqual(['admin', writes, 'guest']);
  });

  it('discards a load that has lost its lease, and keeps the newer value', async () => {
    fixture.backend.always.renew = blackhole;
    const { finish } = await startSlowLoad();
    await revoke();
    const later = watch(read(reader));
    await advance(11_000);
    await finish();
    expect([later.value, await cache.get('role')]).toEqual(['guest', 'guest']);
  });

  it('lets every process get past a load that hangs', async () => {
    await startSlowLoad();
    await revoke();
    const later = watch(Promise.all([read(loader), read(reader)]));
    await fixture.settle();
    await advance(16_000);
    expect(later.value).toEqual(['guest', 'guest']);
  });

  it('discards a load that outlasts the record of the invalidation', async () => {
    fixture.backend.always.acquire = fails(new Error('down'));
    const { finish } = await startSlowLoad(loader, { ...TIMES, wait: 0 });
    await revoke();
    fixture.clock.block(25 * 60 * MINUTE);
    await finish();
    expect(await read(reader)).toBe('guest');
  });

  it('shares a load with the callers from before the invalidation, and with no later one', async () => {
    const { finish } = await startSlowLoad();
    const earlier = watch(read(loader));
    await fixture.settle();
    await revoke();
    const later = watch(Promise.all([read(loader), read(loader), read(reader)]));
    await fixture.settle();
    await finish();
    expect([earlier.value, later.value, cache.written]).toEqual(['admin', ['guest', 'guest', 'guest'], ['role']]);
  });

  it('queues only one more load in a process, however often the key is invalidated', async () => {
    const { finish } = await startSlowLoad();
    const calls: Promise<string>[] = [];

    for (let i = 0; i < 20; i++) {
      await revoke();
      calls.push(read(loader));
      await fixture.settle();
    }

    expect(loader.counts().waiting).toBe(1);
    await finish();
    expect(new Set(await Promise.all(calls))).toEqual(new Set(['guest']));
  });

  it('hides a value whose write was already under way, even if its process then dies', async () => {
    const resume = delayNextWrite();
    void read(loader);
    await fixture.settle();
    await revoke();
    fixture.backend.always.renew = blackhole;
    // The process dies after it has written the value and the metadata.
    cache.fault = (operation, key) => {
      if (operation === 'set' && key === 'role#date') cache.fault = never;
    };
    await resume();
    cache.fault = undefined;
    expect(await cache.get('role')).toBe('admin');
    const later = watch(read(reader));
    await advance(11_000);
    expect(later.value).toBe('guest');
  });

  it('removes a value whose write was already under way, for code that reads the cache directly', async () => {
    const resume = delayNextWrite();
    void read(loader);
    await fixture.settle();
    await revoke();
    await resume();
    expect([cache.written, await cache.get('role')]).toEqual([['role'], undefined]);
  });

  it('does not make a waiter conclude that the cache is not shared', async () => {
    const release = gate();
    fixture.backend.always.release = async (proceed) => await release.opened.then(proceed);
    const { finish } = await startSlowLoad();
    const waiter = watch(read(reader));
    await fixture.settle();
    await finish();
    await revoke();
    release.open();
    await advance(1_000);
    expect([waiter.value, warnings]).toEqual(['guest', []]);
  });

  it('discards the load that calls it', async () => {
    await loader.refresh(cache, 'role', TIMES, async () => {
      role = 'guest';
      await loader.invalidate(cache, 'role');
      return 'admin';
    });
    expect(await read(loader)).toBe('guest');
  });

  it('needs no lock backend, and works during shutdown', async () => {
    await read(reader);
    fixture.backend.always.acquire = blackhole;
    await loader.close();
    await loader.invalidate(cache, 'role');
    expect(await cache.get('role')).toBeUndefined();
  });

  it('accepts concurrent calls', async () => {
    const { finish } = await startSlowLoad();
    await Promise.all([revoke(), revoke(), reader.invalidate(cache, 'role')]);
    await finish();
    expect(await read(reader)).toBe('guest');
  });

  it.each<[string, Partial<FakeCache>]>([
    ['rejects a read', { get: () => Promise.reject(new Error('down')) }],
    ['rejects a write', { set: () => Promise.reject(new Error('full')) }],
    ['drops a write silently', { set: () => Promise.resolve() }],
    ['does not respond to a write', { set: never }],
  ])('throws if the cache %s, and still deletes the value', async (_, fault) => {
    await writer.invalidate(cache, 'role');
    await read(loader);
    const get = cache.get.bind(cache);
    Object.assign(cache, fault);
    const call = watch(revoke());
    await advance(0);
    await advance(3_000);
    expect(call.error).toBeInstanceOf(LockBackendError);
    expect(await get('role')).toBeUndefined();
  });

  it('throws if the cache cannot delete the value', async () => {
    const cause = new Error('down');
    Object.assign(cache, { delete: () => Promise.reject(cause) });
    expect(await failure(revoke())).toMatchObject({ code: 'LOCK_BACKEND', cause });
  });

  it('validates its arguments, and leaves the metadata of another key alone', async () => {
    await expect(writer.invalidate({ get: never, set: never } as never, 'role')).rejects.toThrow(LockOptionsError);
    await expect(writer.invalidate(cache, '')).rejects.toThrow(LockKeyError);
    await read(loader);
    await writer.invalidate(cache, 'role#date');
    expect(await cache.get('role#date')).toBeDefined();
  });

  it('is available on fake locks', async () => {
    const { locks } = provideFakeLocks();
    await locks.refresh(cache, 'role', TIMES, () => 'admin');
    await locks.invalidate(cache, 'role');
    expect(await locks.refresh(cache, 'role', TIMES, () => 'guest')).toBe('guest');
  });
});

describe('a plain deletion during a background reload', () => {
  beforeEach(cacheStaleRole);

  it.each([
    ['the value', ['role']],
    ['the whole cache', ['role', 'role#date']],
  ])('of %s keeps the reload from being cached or shared', async (_, keys) => {
    const { finish } = await startSlowLoad();
    role = 'guest';
    cache.delete(...keys);
    const later = watch(Promise.all([read(loader), read(reader)]));
    await fixture.settle();
    await finish();
    expect([later.value, await cache.get('role')]).toEqual([['guest', 'guest'], 'guest']);
  });

  it('works if the old value would have expired before the reload ends', async () => {
    await advance(60 * MINUTE - 5_000);
    const { finish } = await startSlowLoad();
    role = 'guest';
    cache.delete('role');
    await advance(6_000);
    await finish();
    expect(await read(reader)).toBe('guest');
  });

  it('works if another process has cached a new value without the lock', async () => {
    const { finish } = await startSlowLoad();
    role = 'guest';
    cache.delete('role');
    await read(reader, { ...TIMES, wait: 0 });
    await finish();
    expect(await cache.get('role')).toBe('guest');
  });
});
