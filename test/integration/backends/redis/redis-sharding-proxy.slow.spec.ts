// Runs on a real twemproxy, which sends a script to the shard of its first key.
import { createClient } from 'redis';
import { redis, type RedisLockOptions, redisQuorum } from '../../../../lib/backends/redis/index.js';
import { runReadOnlyCheck } from '../../../../lib/core/backend/read-only-check.js';
import { type Hold, type Lease, type LockBackend, Locker } from '../../../../lib/core/index.js';
import { describeLockBackend } from '../../../../lib/testing/index.js';
import { listLeftoverKeys } from '../../../support/clients/leftover-keys.js';
import { latency } from '../../../support/proxy/latency.toxic.js';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { refusalOf } from '../../../support/refusal-of.js';
import { CONCURRENT_RUNNER, IS_FULL_RUN } from '../../../support/rounds.js';
import { type RedisServer, startRedis } from '../../../support/servers/redis-server.js';
import { Twemproxy } from '../../../support/servers/twemproxy.js';
import { createUniqueName } from '../../../support/servers/unique-name.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { SPEC_TIMEOUTS } from '../../../support/timing/spec-timeouts.js';

/** twemproxy closes the connection on the INFO and CLIENT commands of the ioredis handshake. */
const CONNECTION = { enableReadyCheck: false, disableClientInfo: true };
const KEYS = Array.from({ length: 20 }, (_, i) => `order:${String(i)}`);
const SHARDING_WARNING = expect.stringContaining('behind a sharding proxy') as unknown;
const PROXY_ADVICE = expect.stringContaining('a proxy that does not support INFO') as unknown;

let shards: RedisServer[];
let warnings: string[];
let lockers: Locker[];

const onWarning = (message: string): void => void warnings.push(message);

beforeAll(async () => {
  shards = await Promise.all([startRedis(), startRedis(), startRedis()]);
}, 120_000);
afterAll(() => Promise.all(shards.map((shard) => shard.stop())));

function manageLockers(): void {
  beforeEach(async () => {
    [warnings, lockers] = [[], []];
    await Promise.all(shards.map((shard) => shard.administer((admin) => admin.flushall())));
  });
  afterEach(() => Promise.all(lockers.map((locker) => locker.close({ drain: 0 }))));
}

function createLocker(backend: LockBackend): Locker {
  const locker = new Locker(backend, { ...SPEC_TIMEOUTS, strict: { allow: ['redis-sharding-proxy'] }, lease: '1m' });
  lockers.push(locker);
  return locker;
}

/** One Locker takes all keys in the same tick. Returns the keys that another Locker then gets too, one at a time. */
async function findSecondHolders(first: Locker, second: Locker): Promise<string[]> {
  const leases = await Promise.all(KEYS.map((key) => first.acquire(key)));
  const secondLeases: Lease[] = [];
  for (const key of KEYS) {
    const lease = await second.tryAcquire(key);
    if (lease) secondLeases.push(lease);
  }
  await Promise.all([...leases, ...secondLeases].map((lease) => lease.release()));
  return secondLeases.map(({ key }) => key);
}

describe.each([
  ['without hash_tag', undefined],
  ['with hash_tag', '{}'],
] as const)('twemproxy %s', (name, hashTag) => {
  let proxy: Twemproxy;
  beforeAll(async () => {
    proxy = await Twemproxy.start(shards, hashTag);
  }, 120_000);
  afterAll(() => proxy.stop());

  const open = (options: Partial<RedisLockOptions> = {}): LockBackend =>
    redis({ url: proxy.url, connection: CONNECTION, onWarning, ...options });

  async function start(backend = open()): Promise<Locker> {
    const locker = createLocker(backend);
    await locker.ping();
    return locker;
  }

  describe('after the startup checks', () => {
    manageLockers();

    it.each<[string, Partial<RedisLockOptions>]>([
      ['the default names', {}],
      ['one hash tag for all locks', { keyOf: (key) => `{locks}:${key}` }],
      ['a keyPrefix', { connection: { ...CONNECTION, keyPrefix: 'app:' } }],
    ])('gives no key a second holder, with %s', async (_, options) => {
      expect(await findSecondHolders(await start(open(options)), await start(open(options)))).toEqual([]);
    });

    it('gives no key a second holder with a node-redis client', async () => {
      const client = await createClient({ url: proxy.url, disableClientInfo: true, RESP: 2 }).connect();
      const first = await start(redis({ client, onWarning }));
      expect(await findSecondHolders(first, await start())).toEqual([]);
      await first.close();
      client.destroy();
    });

    it("gives no key a second holder during the probe's second script, which a slow startup does not await", async () => {
      const second = await start();
      const network = await TcpProxy.start(proxy.url);
      network.add(latency({ latencyMs: 20 }));
      const first = createLocker(open({ url: network.url }));
      let scriptCount = 0;
      const [, secondHolders] = await Promise.all([
        first.ping(),
        new Promise((resolve) => {
          network.filter((_, chunk) => {
            if (chunk.includes('\r\neval\r\n') && ++scriptCount === 2) resolve(findSecondHolders(first, second));
            return chunk;
          });
        }),
      ]);
      await first.close();
      await network.close();
      expect(secondHolders).toEqual([]);
    });

    it('renews and releases a burst of locks on their own shards', async () => {
      const { backend } = await start();
      const { signal } = new AbortController();
      const request = { owner: 'owner', mode: 'exclusive', leaseMs: 60_000, turns: 1, mayWait: false, signal } as const;
      const holds: Hold[] = [];
      for (const key of KEYS) holds.push((await backend.acquire({ ...request, key })) as Hold);
      expect(await Promise.all(holds.map(async (hold) => await hold.renew?.(60_000)))).not.toContain(false);
      expect(await Promise.all(holds.map((hold) => hold.release({ used: 1 })))).toEqual(KEYS.map(() => true));
    });

    it('keeps a burst of marks on their own shards', async () => {
      const { marks } = (await start()).backend;
      await Promise.all(KEYS.map(async (key) => await marks?.replace(key, undefined, key)));
      for (const key of KEYS) expect(await marks?.read(key)).toMatchObject({ text: key });
    });

    it('has warned once, and left no key of the probe on any shard', async () => {
      await (await start()).ping();
      expect(warnings).toEqual([SHARDING_WARNING]);
      expect((await Promise.all(shards.map(listLeftoverKeys))).flat()).toEqual([]);
    });

    it('still keeps the keys apart if the backend is used again after close()', async () => {
      const backend = open();
      await backend.ping();
      await backend.close?.();
      expect(await findSecondHolders(createLocker(backend), await start())).toEqual([]);
    });

    it('serves a waiter and a health check on one connection, without SUBSCRIBE or INFO', async () => {
      const counter = await TcpProxy.start(proxy.url);
      const [holder, waiter] = [await start(), await start(open({ url: counter.url }))];
      const lease = await holder.acquire('order');
      const result = waiter.using('order', { wait: '20s' }, () => 'done');
      await pollUntil('the waiter is queued', async () =>
        (await Promise.all(shards.map(listLeftoverKeys))).flat().some((key) => key.includes('queue')),
      );
      expect(await runReadOnlyCheck(waiter.backend)).toBe(false);
      await lease.release();
      expect(await result).toBe('done');
      expect(counter.acceptedCount).toBe(1);
      await waiter.close();
      await counter.close();
    });
  });

  describe('before the startup checks', () => {
    manageLockers();

    it('gives keys a second holder, as the manual warns', async () => {
      expect(await findSecondHolders(createLocker(open()), await start())).not.toEqual([]);
    });
  });

  if (!IS_FULL_RUN) return;
  describeLockBackend(
    `redis, twemproxy ${name}`,
    () => {
      const prefix = `${createUniqueName()}:`;
      return Promise.resolve({
        open: () => open({ prefix, onWarning: () => undefined }),
        close: () => Promise.resolve(),
      });
    },
    CONCURRENT_RUNNER,
  );
});

describe('twemproxy', () => {
  let sharded: Twemproxy;
  let unsharded: Twemproxy;
  beforeAll(async () => {
    [sharded, unsharded] = await Promise.all([Twemproxy.start(shards), Twemproxy.start(shards.slice(0, 1))]);
  }, 120_000);
  afterAll(() => Promise.all([sharded.stop(), unsharded.stop()]));
  manageLockers();

  it('is refused at startup by default', async () => {
    const locker = new Locker(redis({ url: sharded.url, connection: CONNECTION, onWarning }));
    lockers.push(locker);

    await expect(locker.ping()).rejects.toMatchObject(refusalOf('redis-sharding-proxy'));
    await expect(locker.tryAcquire('order')).rejects.toMatchObject(refusalOf('redis-sharding-proxy'));
  });

  it('is detected as the node of a quorum', async () => {
    const others = shards.slice(0, 2).map(({ url }) => ({ url: `${url}/1` }));
    const locker = createLocker(redisQuorum([{ url: sharded.url, connection: CONNECTION }, ...others], { onWarning }));
    await locker.ping();
    expect(warnings).toEqual([expect.stringMatching(/^node 1 .*behind a sharding proxy/)]);
    await Promise.all(KEYS.map((key) => locker.acquire(key)));
    const client = await createClient({ url: sharded.url, disableClientInfo: true, RESP: 2 }).connect();
    const names = KEYS.map((key) => `lock:${key}`);
    await pollUntil('each lock is on its own shard', async () => !(await client.mGet(names)).includes(null));
    client.destroy();
  });

  it('is detected if its shards are full', async () => {
    const setLimit = (limit: string): Promise<unknown> =>
      Promise.all(shards.map((shard) => shard.administer((admin) => admin.config('SET', 'maxmemory', limit))));
    await setLimit('1');
    const ping = createLocker(redis({ url: sharded.url, connection: CONNECTION, onWarning })).ping();
    const error = await ping.catch((reason: unknown) => reason);
    await setLimit('0');
    expect(String(error)).toContain('maxmemory');
    expect(warnings).toEqual([SHARDING_WARNING]);
  });

  it.each([{}, { disableClientInfo: true }])(
    'is named in a transient error if it closes the handshake, with %j',
    async (connection) => {
      const ping = createLocker(redis({ url: sharded.url, connection })).ping();
      await expect(ping).rejects.toMatchObject({ message: PROXY_ADVICE, transient: true, outcome: 'unknown' });
      await expect(ping).rejects.toThrow('Redis could not be reached');
    },
  );

  it('is named in the error if it has one shard, and therefore gets INFO', async () => {
    const ping = createLocker(redis({ url: unsharded.url, connection: CONNECTION })).ping();
    await expect(ping).rejects.toMatchObject({ message: PROXY_ADVICE, transient: false, outcome: 'unknown' });
  });
});
