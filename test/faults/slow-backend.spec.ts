import { Redis } from 'ioredis';
import { redis, redisQuorum } from '../../lib/backends/redis/index.js';
import { mysql } from '../../lib/backends/sql/mysql/index.js';
import { postgres } from '../../lib/backends/sql/postgres/index.js';
import { zookeeper } from '../../lib/backends/zookeeper/index.js';
import { type LockBackend, Locker } from '../../lib/core/index.js';
import { openLockers } from '../../lib/nest/service/open-lockers.js';
import { TcpProxy } from '../support/proxy/tcp-proxy.js';
import { inBothDirections, type Toxic } from '../support/proxy/toxic.js';
import { startRedis } from '../support/servers/redis-server.js';
import { startSqlServer } from '../support/servers/sql-server.js';
import { startServer } from '../support/servers/start-server.js';
import { createLockTables } from '../support/fixtures/sql.fixture.js';

const WAKE_MS = 4_000;
const OPTIONS = { operationTimeout: '12s', lease: '30s', wait: 0 };

/** Imitates a server that needs time to wake up: each connection is silent for `ms` from when it is affected. */
function asleepFor(ms: number): Toxic {
  return inBothDirections(() => {
    const awakeAt = performance.now() + ms;
    return { transform: (packet) => [{ ...packet, at: Math.max(packet.at, awakeAt) }] };
  });
}

interface Server {
  readonly url: string;
  stop(): Promise<void>;
}

async function startSql(engine: 'postgres' | 'mariadb'): Promise<Server> {
  const server = await startSqlServer(engine);
  await createLockTables(server);
  return server;
}

const servers = new Map<string, Server>();

beforeAll(async () => {
  const starts = {
    postgres: () => startSql('postgres'),
    mariadb: () => startSql('mariadb'),
    zookeeper: () => startServer('zookeeper'),
    ...{ redis: startRedis, redis2: startRedis, redis3: startRedis },
  };
  await Promise.all(Object.entries(starts).map(async ([name, start]) => servers.set(name, await start())));
}, 120_000);

afterAll(() => Promise.all([...servers.values()].map((server) => server.stop())));

type Open = (...urls: string[]) => LockBackend;

describe('operationTimeout, with a server that needs 4 s to accept a connection', () => {
  it.concurrent.each<[string, readonly string[], Open]>([
    ['PostgreSQL', ['postgres'], (url) => postgres({ url })],
    ['MariaDB', ['mariadb'], (url) => mysql({ url })],
    ['Redis', ['redis'], (url) => redis({ url })],
    ['a Redis quorum', ['redis', 'redis2', 'redis3'], (...urls) => redisQuorum(urls.map((url) => ({ url })))],
    ['ZooKeeper', ['zookeeper'], (url) => zookeeper({ url })],
  ])(
    'lets a single attempt succeed on %s, and keeps its connections',
    async (key, names, open) => {
      const proxies = await Promise.all(names.map((name) => TcpProxy.start(servers.get(name)!.url)));
      for (const proxy of proxies) proxy.add(asleepFor(WAKE_MS));
      const locker = new Locker(open(...proxies.map(({ url }) => url)), OPTIONS);
      try {
        const lease = await locker.acquire(key);
        // On ZooKeeper, the session timeout decides how long an open connection may be silent.
        if (key !== 'ZooKeeper') for (const proxy of proxies) proxy.applyToExisting(asleepFor(2_500));
        await lease.release();
        expect(await locker.using(key, () => 'acquired again')).toBe('acquired again');
        expect(proxies.map(({ closedCount }) => closedCount)).toEqual(names.map(() => 0));
      } finally {
        await locker.close({ drain: 0 });
        await Promise.all(proxies.map((proxy) => proxy.close()));
      }
    },
    60_000,
  );

  it.concurrent("applies to the application's own Redis client", async () => {
    const proxy = await TcpProxy.start(servers.get('redis')!.url);
    proxy.add(asleepFor(WAKE_MS));
    const client = new Redis(proxy.url, { enableReadyCheck: false });
    const locker = new Locker(redis({ client }), OPTIONS);
    try {
      expect(await locker.using('own client', () => 'acquired')).toBe('acquired');
    } finally {
      await locker.close({ drain: 0 });
      client.disconnect();
      await proxy.close();
    }
  }, 60_000);

  it.concurrent('can be set for one entry of `backends` in LockModule', async () => {
    const proxy = await TcpProxy.start(servers.get('postgres')!.url);
    proxy.add(asleepFor(WAKE_MS));
    try {
      const backends = { default: { backend: postgres({ url: proxy.url }), operationTimeout: '10s' } };
      const locker = (await openLockers({ backends, operationTimeout: '1s', wait: '30s' }, ['default'])).get(
        'default',
      )!;
      expect(await locker.using('module', () => 'acquired')).toBe('acquired');
      await locker.close();
    } finally {
      await proxy.close();
    }
  }, 60_000);
});
