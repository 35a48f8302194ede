// Runs the configurations of docs/recipes/migrating.md beside the libraries that they replace. The options are read from
// the page. test/faults/redis covers contention between processes, and fairness.
import { randomUUID } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { type HttpException, Injectable } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { Redis } from 'ioredis';
import { Mutex, RedlockMutex, Semaphore } from 'redis-semaphore';
import Redlock, { ExecutionError } from 'redlock';
import { redis, redisQuorum } from '../../../../lib/backends/redis/index.js';
import { type LockBackend, Locker } from '../../../../lib/core/index.js';
import { Locked, LockModule } from '../../../../lib/index.js';
import { allowWarnings } from '../../../support/allow-warnings.js';
import { hasPassage, readCodeBlocks } from '../../../support/manual.js';
import { type RedisServer, startRedis } from '../../../support/servers/redis-server.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

// One test shows that a template and a key function give different keys.
allowWarnings(/locked both "order:eu%3A7" and "order:eu:7"/);
allowWarnings(/has a UUID or an ObjectId with upper-case letters/);

const PAGE = 'docs/recipes/migrating.md';
const KEY = 'order:7';
const UPPER_CASE_UUID = '3F2504E0-4F89-41D3-9A0C-0305E82C3301';
const ONE_ATTEMPT = { acquireAttemptsLimit: 1 };

type Options = Readonly<Record<string, string>>;
type Release = () => Promise<unknown>;
/** Makes one attempt with the old library. Resolves to `undefined` if the key is busy. */
type OldLock = (clients: Redis[], key: string) => Promise<Release | undefined>;

/** Returns the backend options of each `LockModule.forRoot()` call under a heading. */
async function readOptions(heading: string): Promise<Options[]> {
  const calls = (await readCodeBlocks(PAGE, heading)).join('').match(/^LockModule\.forRoot[^;]*/gm) ?? [];
  return calls.map((call) =>
    Object.fromEntries([...call.matchAll(/(\w+): '([^']*)'/g)].map(([, name = '', value = '']) => [name, value])),
  );
}

const [forRedlock = {}] = await readOptions('From redlock');
const [forRedlockQuorum = {}, forRedlockMutex = {}] = await readOptions('Several Redis servers');
const [forMutex = {}] = await readOptions('From redis-semaphore');
const [forMurlock = {}] = await readOptions('From murlock');
const [forSetNx = {}] = await readOptions('From a hand-written SET NX');
const [setNxExample = ''] = await readCodeBlocks(PAGE, 'From a hand-written SET NX');
const [, releaseScript = ''] = /RELEASE = `([^`]*)`/.exec(setNxExample) ?? [];

/** The options after step 2 of the rolling deployment. */
const toStep2 = ({ compat: _compat, foreignRetry: _foreignRetry, ...options }: Options): Options => options;

const withRedlock: OldLock = async (clients, key) => {
  const redlock = new Redlock(clients, { retryCount: 0, retryDelay: 200, retryJitter: 100 });
  try {
    const lock = await redlock.acquire([key], 30_000);
    return () => redlock.release(lock, { retryCount: 0 });
  } catch (error) {
    if (error instanceof ExecutionError) return undefined;
    throw error;
  }
};

async function tryOnce(lock: Mutex | RedlockMutex): Promise<Release | undefined> {
  return (await lock.tryAcquire()) ? () => lock.release() : undefined;
}
const withMutex: OldLock = ([client], key) => tryOnce(new Mutex(client as Redis, key, ONE_ATTEMPT));
const withRedlockMutex: OldLock = (clients, key) => tryOnce(new RedlockMutex(clients, key, ONE_ATTEMPT));

const withSetNx: OldLock = async ([client], key) => {
  const owner = randomUUID();
  if ((await client?.set(key, owner, 'PX', 30_000, 'NX')) !== 'OK') return undefined;
  return async () => await client?.eval(releaseScript, 1, key, owner);
};

const MIGRATIONS = [
  { from: 'redlock', oldLock: withRedlock, serverCount: 1, options: forRedlock },
  { from: 'Mutex', oldLock: withMutex, serverCount: 1, options: forMutex },
  { from: 'SET NX', oldLock: withSetNx, serverCount: 1, options: forSetNx },
  // murlock is not installed. Its scripts run SET NX PX, and delete the key only for its owner.
  { from: 'an imitation of murlock', oldLock: withSetNx, serverCount: 1, options: forMurlock },
  { from: 'redlock on three servers', oldLock: withRedlock, serverCount: 3, options: forRedlockQuorum },
  { from: 'RedlockMutex', oldLock: withRedlockMutex, serverCount: 3, options: forRedlockMutex },
];

let servers: RedisServer[];
let clients: Redis[];
let client: Redis;
const cleanups: (() => unknown)[] = [];

beforeAll(async () => {
  // The first call may have to install Redis.
  servers = [await startRedis(), ...(await Promise.all([startRedis(), startRedis()]))];
  clients = servers.map(({ adminUrl }) => new Redis(adminUrl));
  [client] = clients as [Redis];
}, 120_000);
afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup();
  await Promise.all(clients.map((each) => each.flushall()));
});
afterAll(async () => {
  await Promise.all(clients.map((each) => each.quit()));
  await Promise.all(servers.map((server) => server.stop()));
});

function createBackend(options: Options, serverCount = 1): LockBackend {
  const targets = servers.map(({ adminUrl }) => ({ url: adminUrl }));
  return serverCount === 1 ? redis({ ...options, url: targets[0]?.url ?? '' }) : redisQuorum(targets, options);
}

function startInstance(options: Options, serverCount = 1): Locker {
  const locker = new Locker(createBackend(options, serverCount));
  cleanups.push(() => locker.close({ drain: 0 }));
  return locker;
}

describe.each(MIGRATIONS)('migrating from $from', ({ oldLock, serverCount, options }) => {
  const tryOld = () => oldLock(clients.slice(0, serverCount), KEY);

  /** Polls, because a quorum call can return before the slowest server has released the key. */
  async function acquireOld(): Promise<Release> {
    let release: Release | undefined;
    await pollUntil('the old instance holds the key', async () => (release = await tryOld()) !== undefined, 5_000);
    return release as Release;
  }

  describe.each([
    ['step 1', options],
    ['step 2', toStep2(options)],
  ])('with the options of %s', (_, stepOptions) => {
    it('a new instance waits while an old instance holds the key', async () => {
      const locks = startInstance(stepOptions, serverCount);
      const release = await acquireOld();
      await expect(locks.acquire(KEY, { wait: 0 })).rejects.toMatchObject({ code: 'LOCK_BUSY' });
      await expect(locks.acquire(KEY, { wait: 20 })).rejects.toMatchObject({ code: 'LOCK_TIMEOUT' });
      const waiting = locks.using(KEY, () => 'done');
      await release();
      expect(await waiting).toBe('done');
    });

    it('an old instance finds the key busy until a new instance releases it', async () => {
      const lease = await startInstance(stepOptions, serverCount).acquire(KEY);
      expect(await tryOld()).toBeUndefined();
      expect(await lease.release()).toEqual({ released: true });
      await (
        await acquireOld()
      )();
    });
  });

  it('instances of step 1 and step 2 exclude each other', async () => {
    const [first, second] = [startInstance(options, serverCount), startInstance(toStep2(options), serverCount)];
    expect(await first.using(KEY, () => second.tryAcquire(KEY))).toBeUndefined();
    expect(await second.using(KEY, () => first.tryAcquire(KEY))).toBeUndefined();
  });

  it('a rollback leaves only keys that start with nestjs-locked:, and tokens increase afterwards', async () => {
    const locks = startInstance(options, serverCount);
    const tokenBefore = await locks.using(KEY, ({ token }) => token);
    await locks.close();
    const hasOnlyOwnKeys = async () => (await client.keys('*')).every((key) => key.startsWith('nestjs-locked:'));
    await pollUntil('all keys start with nestjs-locked:', hasOnlyOwnKeys, 5_000);
    await (
      await acquireOld()
    )();
    expect(await startInstance(options, serverCount).using(KEY, ({ token }) => token)).toBeGreaterThan(tokenBefore);
  });
});

describe('the keys', () => {
  it('match if the prefix includes the keyPrefix of the old client', async () => {
    const prefixed = client.duplicate({ keyPrefix: 'shop:' });
    cleanups.push(await withMutex([prefixed], KEY).then((release) => release as Release), () => prefixed.quit());
    expect(await startInstance({ prefix: 'shop:mutex:' }).tryAcquire(KEY)).toBeUndefined();
    expect(await startInstance(forMutex).tryAcquire(KEY)).toBeDefined();
  });

  it('match for an upper-case UUID if `key-spelling` is allowed, whereas `prefix` alone refuses the call', async () => {
    const phrase = "set `strict: { allow: ['key-spelling'] }`";
    expect(await hasPassage({ page: PAGE, heading: 'Check the keys', phrase })).toBe(true);

    const key = `order:${UPPER_CASE_UUID}`;
    await expect(startInstance(forRedlock).acquire(key)).rejects.toMatchObject({ code: 'LOCK_KEY' });

    const locks = new Locker(createBackend(forRedlock), { strict: { allow: ['key-spelling'] } });
    cleanups.push(() => locks.close({ drain: 0 }));
    const release = (await withRedlock([client], key)) as Release;
    expect(await locks.tryAcquire(key)).toBeUndefined();
    await release();
    expect(await locks.using(key, () => withRedlock([client], key))).toBeUndefined();
  });

  it('match with a key function, but not with a template that escapes the value', async () => {
    @Injectable()
    class Orders {
      @Locked((id: string) => `order:${id}`, { wait: 0 })
      withFunction(id: string): Promise<string> {
        return Promise.resolve(id);
      }

      @Locked('order:<id>', { wait: 0 })
      withTemplate(id: string): Promise<string> {
        return Promise.resolve(id);
      }
    }
    const imports = [LockModule.forRoot({ backend: createBackend(forSetNx) })];
    const app = await (await Test.createTestingModule({ imports, providers: [Orders] }).compile()).init();
    cleanups.push(() => app.close());
    await withSetNx([client], 'order:eu:7');
    await expect(app.get(Orders).withFunction('eu:7')).rejects.toMatchObject({ code: 'LOCK_BUSY', status: 409 });
    expect(await app.get(Orders).withTemplate('eu:7')).toBe('eu:7');
  });
});

describe('20 callers that replace murlock with `wait: 1000` and `maxAttempts: 3`', () => {
  const TOTAL_MS = 1_000 * (1 + 2 + 3);

  /** The last caller waits for 3.8 s of work. With `foreignRetry`, it also waits for 2.8 s of gaps. */
  async function collectStatuses(options: Options, wait: number): Promise<Set<number>> {
    const locks = startInstance(options);
    const call = () =>
      locks
        .using(KEY, { wait }, () => setTimeout(200))
        .then(
          () => 200,
          (error: unknown) => (error as HttpException).getStatus(),
        );
    return new Set(await Promise.all(Array.from({ length: 20 }, call)));
  }

  it.each(['6 s for `wait: 1000` and `maxAttempts: 3`', 'Double the total until [step 2]'])(
    'are told: %s',
    async (phrase) => {
      expect(await hasPassage({ page: PAGE, heading: 'From murlock', phrase })).toBe(true);
    },
  );

  it("can get HTTP 423 in step 1 with murlock's total wait", async () => {
    expect(await collectStatuses(forMurlock, TOTAL_MS)).toEqual(new Set([200, 423]));
  }, 30_000);

  it('all succeed in step 1 with twice that total', async () => {
    expect(await collectStatuses(forMurlock, 2 * TOTAL_MS)).toEqual(new Set([200]));
  }, 30_000);

  it('all succeed in step 2 with that total', async () => {
    expect(await collectStatuses(toStep2(forMurlock), TOTAL_MS)).toEqual(new Set([200]));
  }, 30_000);
});

describe('a hand-written SET NX', () => {
  it('finds the key busy during minHold', async () => {
    await startInstance(forSetNx).using(KEY, { minHold: '1m' }, () => undefined);
    expect(await withSetNx([client], KEY)).toBeUndefined();
  });

  it('causes LockLostError if it deletes the lock of a new instance', async () => {
    const work = startInstance(forSetNx).using(KEY, () => client.del(KEY));
    await expect(work).rejects.toMatchObject({ code: 'LOCK_LOST' });
  });
});

describe('a Semaphore of redis-semaphore', () => {
  const LIMIT = 2;
  const tryOldPermit = async (): Promise<boolean> => {
    const semaphore = new Semaphore(client, 'partner', LIMIT, { ...ONE_ATTEMPT, refreshInterval: 0 });
    return await semaphore.tryAcquire();
  };
  const tryNewPermit = async (options = forMutex): Promise<boolean> =>
    (await startInstance(options).tryAcquire('partner', { permits: LIMIT })) !== undefined;
  const tryBothPermits = async (): Promise<boolean> => (await tryOldPermit()) && (await tryNewPermit());

  /** Lets two versions of the application take turns, and counts the callers that were admitted. */
  async function countAdmitted(...versions: (() => Promise<boolean>)[]): Promise<number> {
    let admitted = 0;
    for (let round = 0; round < LIMIT; round++) for (const tryPermit of versions) if (await tryPermit()) admitted++;
    return admitted;
  }

  it('does not share its limit with permits', async () => {
    expect(await countAdmitted(tryOldPermit, tryNewPermit)).toBe(2 * LIMIT);
  });

  it.each([
    ['first', tryOldPermit, tryBothPermits],
    ['second', tryBothPermits, tryNewPermit],
  ])('keeps the limit in the %s rollout if one version acquires both semaphores', async (_, before, after) => {
    expect(await countAdmitted(before, after)).toBe(LIMIT);
  });

  it("causes LockBackendError with the prefix 'semaphore:'", async () => {
    await tryOldPermit();
    await expect(tryNewPermit({ prefix: 'semaphore:' })).rejects.toMatchObject({ code: 'LOCK_BACKEND' });
  });
});
