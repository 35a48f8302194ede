import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { currentLease, findCurrentLease, formatKey, Locked, LockKeyError } from 'nestjs-locked';
import { bindLocks, provideFakeLocks } from 'nestjs-locked/testing';
import { redis, redisQuorum } from '../../../lib/backends/redis/index.js';
import { zookeeper } from '../../../lib/backends/zookeeper/index.js';
import { type LockBackend, Locker } from '../../../lib/core/index.js';
import { every } from '../../../lib/core/recipes/jobs/schedule/schedule.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { FakeCache } from '../../support/core/fake-cache.js';
import { failure, Fixture, gate, NO_LEAKS } from '../../support/core/fixture.js';

const UUID = '6f9619ff-8b86-4011-b42d-00c04fc964ff';
const OBJECT_ID = '507f1f77bcf86cd799439011';
const UPPER_UUID = UUID.toUpperCase();
const LOWER = `user:${UUID}`;
const UPPER = `user:${UPPER_UUID}`;
const EXACT = { strict: { allow: ['key-spelling'] } };
const work = (): string => 'ran';

class Users {
  @Locked('user:<id>')
  rename(id: string): Promise<string[]> {
    return Promise.resolve([id, currentLease().key]);
  }

  @Locked((ids: string[]) => ids.map((id) => formatKey`user:${id}`))
  async renameAll(ids: string[]): Promise<string[]> {
    return await this.rename(ids[0]!);
  }
}

async function expectRefusal(call: Promise<unknown>, key: string, reason: string): Promise<void> {
  const error = await failure(call);
  expect(error).toBeInstanceOf(LockKeyError);
  expect(error).toMatchObject({ key, message: expect.not.stringContaining(key) });

  for (const text of [reason, 'id.toLowerCase()', 'stop the old processes', "allow: ['key-spelling']"]) {
    expect(String(error)).toContain(text);
  }
}

describe('a lock on an upper-case ID', () => {
  const warnings = captureWarnings();

  it.each<[string, (locker: Locker, key: string) => Promise<unknown>]>([
    ['using', (locker, key) => locker.using(key, { wait: 0 }, work)],
    ['a call with several keys', (locker, key) => locker.using(['a', key], { wait: 0 }, work)],
    ['acquire', (locker, key) => locker.acquire(key, { wait: 0 })],
  ])('finds the lower-case key busy in %s', async (_, call) => {
    const fixture = new Fixture({ namespace: 'shop' });
    await fixture.createLocker({ namespace: 'shop' }).acquire(LOWER);
    await expect(call(fixture.locker, UPPER)).rejects.toMatchObject({ code: 'LOCK_BUSY', key: `shop:${LOWER}` });
    expect([await fixture.locker.tryAcquire(UPPER), warnings]).toEqual([undefined, []]);
  });

  it.each([
    [OBJECT_ID.toUpperCase(), OBJECT_ID],
    [`User_${OBJECT_ID.replace('f', 'F')}:Items`, `User_${OBJECT_ID}:Items`],
    [`user${UPPER_UUID}`, `user${UUID}`],
    [`${UPPER}:${UPPER_UUID}`, `${LOWER}:${UUID}`],
    [formatKey`user:${`{${UPPER_UUID}}`}`, formatKey`user:${`{${UUID}}`}`],
    [formatKey`user:${`id:${OBJECT_ID.toUpperCase()}`}`, formatKey`user:${`id:${OBJECT_ID}`}`],
  ])('converts only the IDs of %s', async (key, expected) => {
    expect(await new Fixture().locker.using(key, (lease) => lease.key)).toBe(expected);
  });

  it.each([
    `Account:${UUID}`,
    `ACCOUNT:${OBJECT_ID}`,
    'user:01ARZ3NDEKTSV4RRFFQ69G5FAV',
    'file:D41D8CD98F00B204E9800998ECF8427E',
    formatKey`user:${`urn:uuid:${UUID}`}`,
    formatKey`user:${`id:${OBJECT_ID.slice(2)}`}`,
  ])('leaves %s as it is', async (key) => {
    expect([await new Fixture().locker.using(key, (lease) => lease.key), warnings]).toEqual([key, []]);
  });

  it.each([UUID, OBJECT_ID])('converts %s wherever its only upper-case letter is', async (id) => {
    const { locker } = new Fixture();

    for (const { index } of id.matchAll(/[^-]/g)) {
      const key = `${id.slice(0, index)}A${id.slice(index + 1)}`;
      expect(await locker.using(key, (lease) => lease.key)).toBe(key.toLowerCase());
    }
  });

  it.each([UPPER_UUID, '12345678-A234-4234-8234-123456789012'])(
    'converts %s if a template has escaped its hyphens',
    async (id) => {
      const { locker } = new Fixture();
      const getKey = (spelling: string) => formatKey`order:${'Shop'}-${spelling}`;
      const [upper, lower] = [getKey(id), getKey(id.toLowerCase())];
      expect(lower).toContain('%2D');

      expect(await locker.using(upper, (lease) => lease.key)).toBe(lower);
      expect([await locker.once(upper, () => 'ran'), await locker.once(lower, () => 'ran')]).toEqual([
        'ran',
        undefined,
      ]);
      expect(warnings).toEqual([]);
    },
  );

  it('is one lock in a list with both spellings', async () => {
    const held = await new Fixture().locker.acquire([UPPER, LOWER]);
    expect(held.leases.map(({ key }) => key)).toEqual([LOWER]);
    expect(held.of(UPPER)).toBe(held.leases[0]);
  });

  it('lets concurrent holders of each spelling nest a call with the other', async () => {
    const fixture = new Fixture();
    const nest = (locker: Locker, outer: string, inner: string) =>
      locker.using(outer, async (lease) => await locker.using(inner, ({ token }) => token === lease.token));
    const calls = Promise.all([nest(fixture.locker, LOWER, UPPER), nest(fixture.createLocker(), UPPER, LOWER)]);
    await fixture.clock.advance(1_000);
    expect(await calls).toEqual([true, true]);
  });

  it.each(['shop', UPPER_UUID])('is found by either spelling in the namespace %s', async (namespace) => {
    const { locker } = new Fixture({ namespace });
    const key = `${namespace}:${LOWER}`;

    await locker.using(UPPER, async (lease) => {
      for (const each of [UPPER, LOWER, `${namespace}:${UPPER}`]) expect(currentLease(each)).toBe(lease);
      expect(await locker.inspect(UPPER)).toMatchObject({ key, state: 'held' });
      expect(await locker.inspect(`${namespace}:${UPPER}`, { namespace: null })).toMatchObject({ key, state: 'held' });
      expect((await locker.list({ prefix: UPPER })).locks).toMatchObject([{ key }]);
    });

    const { token, signal } = await locker.acquire(UPPER);
    expect(await locker.revoke(UPPER, { token, reason: 'It hangs.' })).toMatchObject({ key, outcome: 'revoked' });
    expect(signal.aborted).toBe(true);
  });

  it('is converted in a decorator, which passes the arguments unchanged', async () => {
    const fake = provideFakeLocks();
    expect(await bindLocks(new Users(), fake).renameAll([UPPER_UUID, UUID])).toEqual([UPPER_UUID, LOWER]);
    expect(fake.keys).toEqual([LOWER]);
  });

  it.each([
    [UPPER, UUID],
    [LOWER, UPPER_UUID],
    [UPPER, UPPER_UUID],
  ])('is affected by a simulation of %s, with the ID %s', async (key, id) => {
    const fake = provideFakeLocks();
    const users = bindLocks(new Users(), fake);
    fake.busy(key);
    await expect(users.rename(id)).rejects.toMatchObject({ code: 'LOCK_BUSY' });
    fake.timeout(key);
    await expect(fake.locks.acquire(`user:${id}`)).rejects.toMatchObject({ code: 'LOCK_TIMEOUT' });
    fake.free(key);
    await users.rename(id);
    fake.loseDuring(key);
    await expect(users.rename(id)).rejects.toMatchObject({ code: 'LOCK_LOST' });
  });

  it.each([NaN, undefined])('still reports the invalid key %s', async (key) => {
    const { locker } = new Fixture(EXACT);
    await expect(locker.using(key as never, work)).rejects.toThrow('must be a string');
    await expect(locker.once(key as never, work)).rejects.toThrow('must be a string');
  });
});

describe('a process that allows key-spelling', () => {
  const warnings = captureWarnings();

  it.each([EXACT, { strict: false }])('keeps the exact spelling, and warns once: %j', async (options) => {
    const { locker } = new Fixture(options);
    const [lower, upper] = [UUID, UPPER_UUID].map((id) => `${typeof options.strict}:${id}`) as [string, string];

    await locker.using(lower, async () => {
      expect(findCurrentLease(upper)).toBeUndefined();
      expect(await locker.inspect(upper)).toMatchObject({ key: upper, state: 'free' });
      for (let i = 0; i < 2; i++) expect(await locker.using(upper, (lease) => lease.storeKey)).toBe(upper);
    });

    expect(warnings).toEqual([expect.stringContaining('toLowerCase()')]);
  });

  it('has fakes that tell the spellings apart', async () => {
    const fake = provideFakeLocks(EXACT);
    fake.busy(UPPER);
    expect(await bindLocks(new Users(), fake).rename(UUID)).toEqual([UUID, LOWER]);
  });

  it.each<[string, (fixture: Fixture, key: string) => unknown]>([
    ['claim', ({ locker }, key) => locker.claim(key, { owner: 'tab 1', ttl: '1m' })],
    ['job', ({ locker }, key) => locker.job(key, every(1_000)).runNow(work)],
    ['lead', ({ locker }, key) => locker.lead(key, { signal: AbortSignal.abort() }, work)],
    ['refresh', ({ locker, clock }, key) => locker.refresh(new FakeCache(clock), key, { fresh: '1s' }, work)],
  ])('is not needed for %s, which only warns', async (name, call) => {
    await call(new Fixture(), `${name}:${UPPER_UUID}`);
    expect(warnings).toEqual([expect.stringContaining('must keep its spelling')]);
  });
});

describe('an upper-case ID that something else may lock as it is written', () => {
  // Imitations that never answer, because the key is refused before any request.
  const servers = [1, 2, 3].map(() => createServer((socket) => socket.destroy()));
  let quorum: { url: string }[];
  let url: string;

  beforeAll(async () => {
    await Promise.all(servers.map((server) => once(server.listen(0, '127.0.0.1'), 'listening')));
    quorum = servers.map((server) => ({ url: `redis://127.0.0.1:${(server.address() as AddressInfo).port}` }));
    url = quorum[0]!.url;
  });
  afterAll(() => Promise.all(servers.map((server) => once(server.close(), 'close'))));

  it.each<[string, () => LockBackend]>([
    ['prefix', () => redis({ url, prefix: 'lock:' })],
    ['keyOf', () => redis({ url, keyOf: (key) => key })],
    ['compat', () => redis({ url, compat: 'redlock' })],
    ['foreignRetry', () => redis({ url, foreignRetry: 100 })],
    ['prefix', () => redisQuorum(quorum, { prefix: 'mutex:' })],
    ['keyOf', () => redisQuorum(quorum, { keyOf: (key) => key })],
    ['root', () => zookeeper({ url: url.replace('redis', 'zookeeper'), root: '/curator' })],
    ['pathOf', () => zookeeper({ url: url.replace('redis', 'zookeeper'), pathOf: (key) => `/${key}` })],
  ])('is refused by a backend with %s', async (option, createBackend) => {
    const locker = new Locker(new Proxy<LockBackend>(createBackend(), { get: forwardToTarget }), { heartbeat: false });

    try {
      await expectRefusal(locker.using(['a', UPPER], { onBusy: 'skip', onUnavailable: 'skip' }, work), UPPER, option);
      await expectRefusal(locker.tryAcquire(UPPER), UPPER, option);
    } finally {
      await locker.close();
    }
  });

  it('is refused on the key of a job', async () => {
    allowWarnings(/^NESTJS_LOCKED_KEY /);
    const fixture = new Fixture({ namespace: 'shop' });
    fixture.locker.job(UPPER, every(1_000));
    await expectRefusal(fixture.locker.using(UPPER, work), `shop:${UPPER}`, 'a job or a leader');
    expect(await fixture.locker.using(UPPER, { namespace: 'other' }, work)).toBe('ran');
  });

  it('is refused on the key of a leader, which every process can inspect', async () => {
    allowWarnings(/^NESTJS_LOCKED_KEY /);
    const fixture = new Fixture();
    const elected = gate();
    const leading = fixture.locker.lead(UPPER, ({ signal }) => {
      elected.open();
      return new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
    });
    await elected.opened;

    await expectRefusal(fixture.locker.acquire(UPPER), UPPER, 'a job or a leader');
    await fixture.clock.advance(3_000);
    expect(await fixture.createLocker().inspect(UPPER)).toMatchObject({ key: UPPER, holders: [{ role: 'leader' }] });

    await fixture.locker.close();
    await leading;
    expect(await fixture.countLeaks()).toEqual(NO_LEAKS);
  });
});

/** Imitates the Proxy that a tracing package puts around an injected backend. */
function forwardToTarget(target: object, name: string | symbol): unknown {
  const member: unknown = Reflect.get(target, name);
  return typeof member === 'function' ? member.bind(target) : member;
}
