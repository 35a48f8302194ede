import { Redis } from 'ioredis';
import { redisQuorum, type RedisQuorumOptions } from '../../../../lib/backends/redis/index.js';
import type { RedisTarget } from '../../../../lib/backends/redis/client/redis.target.js';
import { isBusy } from '../../../../lib/core/contract/backend.js';
import { LockOptionsError } from '../../../../lib/core/contract/errors.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { QuorumFixture } from '../../../support/fixtures/quorum.fixture.js';

const server = (port: number) => ({ url: `redis://user:canary@127.0.0.1:${String(port)}` });
const THREE_SERVERS = [server(1), server(2), server(3)];

describe('redisQuorum', () => {
  it.each<[description: string, targets: unknown, options: unknown, option: string]>([
    ['targets that are not an array', {}, {}, 'targets'],
    ['two servers', [server(1), server(2)], {}, 'targets'],
    ['a duplicate server', [server(1), server(2), server(1)], {}, 'targets'],
    ['a server without an address', [server(1), server(2), {}], {}, 'url'],
    [
      'an option of the single-server backend',
      [server(1), server(2), { ...server(3), foreignRetry: 5 }],
      {},
      'foreignRetry',
    ],
    ['an unknown option', THREE_SERVERS, { prefx: 'a' }, 'prefx'],
    ['a `prefix` that is not a string', THREE_SERVERS, { prefix: 5 }, 'prefix'],
    ['a `keyOf` that is not a function', THREE_SERVERS, { keyOf: 'a' }, 'keyOf'],
    ['an `onWarning` that is not a function', THREE_SERVERS, { onWarning: true }, 'onWarning'],
  ])('rejects %s', (_case, targets, options, option) => {
    const createBackend = (): unknown => redisQuorum(targets as typeof THREE_SERVERS, options as RedisQuorumOptions);
    expect(createBackend).toThrow(LockOptionsError);
    expect(createBackend).toThrow(expect.objectContaining({ option }));
    expect(createBackend).not.toThrow('canary');
  });

  const sentinel = (port: number) => ({ connection: { name: 'main', sentinels: [{ host: '127.0.0.1', port }] } });
  const lazyClient = (port: number) => ({ client: new Redis({ host: '127.0.0.1', port, lazyConnect: true }) });

  it.each<[description: string, first: RedisTarget, third: RedisTarget]>([
    ['equal `connection` objects', { connection: { host: 'a', port: 1 } }, { connection: { host: 'A', port: 1 } }],
    ['the default port', { connection: { host: 'localhost' } }, { connection: { host: '127.0.0.1', port: 6379 } }],
    [
      'two databases',
      { connection: { host: '127.0.0.1', port: 1, db: 1 } },
      { connection: { host: '127.0.0.1', port: 1, db: 2 } },
    ],
    ['a Unix socket', { connection: { path: '/redis.sock' } }, { connection: { path: '/redis.sock' } }],
    ['a URL and a `connection`', server(1), { connection: { host: '127.0.0.1', port: 1 } }],
    ['different URLs', server(1), { url: 'redis://localhost:1/3' }],
    ['two clients', lazyClient(1), lazyClient(1)],
    ['the same Sentinel master', sentinel(1), sentinel(1)],
  ])('refuses a server that is listed twice, through %s', (_case, first, third) => {
    const createBackend = (): unknown => redisQuorum([first, server(2), third]);
    expect(createBackend).toThrow('the same server twice, as nodes 1 and 3');
    expect(createBackend).not.toThrow('canary');
  });

  it.each<[description: string, create: (index: number) => RedisTarget]>([
    ['ports', (port) => ({ connection: { host: '127.0.0.1', port } })],
    ['hosts', (index) => ({ connection: { host: `redis-${String(index)}` } })],
    ['Unix sockets', (index) => ({ connection: { path: `/redis-${String(index)}.sock` } })],
    ['TLS server names', (index) => ({ connection: { host: 'proxy', tls: { servername: `redis-${String(index)}` } } })],
    ['Sentinels', sentinel],
    ['Sentinel masters', (index) => ({ connection: { ...sentinel(1).connection, name: `main-${String(index)}` } })],
  ])('accepts servers with different %s', (_case, create) => {
    const warnings: string[] = [];
    redisQuorum([1, 2, 3].map(create), { onWarning: (message) => warnings.push(message) });
    expect(warnings).toEqual([]);
  });

  it('warns about an even number of servers', () => {
    const warnings: string[] = [];
    redisQuorum([...THREE_SERVERS, server(4)], { onWarning: (message) => warnings.push(message) });
    expect(warnings).toEqual([expect.stringContaining('4 Redis servers')]);
  });

  it('warns about a server that may evict locks, and identifies it', async () => {
    const fixture = await QuorumFixture.open();
    const warnings: string[] = [];
    const quorum = redisQuorum(
      fixture.servers.map(({ url }) => ({ url })),
      { onWarning: (message) => warnings.push(message) },
    );
    try {
      const [, second] = fixture.servers;
      await second?.administer((redis) => redis.config('SET', 'maxmemory-policy', 'allkeys-lru'));
      await second?.administer((redis) => redis.config('SET', 'maxmemory', '100mb'));
      await quorum.ping();
      await pollUntil('the warning', () => Promise.resolve(warnings.length > 0));
      await quorum.ping();
      expect(warnings).toEqual([expect.stringMatching(/^node 2 \(127\.0\.0\.1:\d+\): .*allkeys-lru/)]);
    } finally {
      await quorum.close?.();
      await fixture.close();
    }
  });

  it("uses the user's clients and `keyOf`, and leaves the clients open and unchanged", async () => {
    const fixture = await QuorumFixture.open();
    const clients = fixture.servers.map(({ url }) => new Redis(url));
    try {
      const listeners = () => clients.map((client) => client.eventNames().map((name) => client.listenerCount(name)));
      await Promise.all(clients.map((client) => client.ping()));
      const before = listeners();
      const quorum = redisQuorum(
        clients.map((client) => ({ client })),
        { keyOf: (key) => `lock:mine:${key}` },
      );
      expect(isBusy(await fixture.tryAcquire(quorum, { key: 'k' }))).toBe(false);
      expect(await clients[0]?.get('lock:mine:k')).toMatch(/^\d+\.5\./);
      await quorum.close?.();
      expect(listeners()).toEqual(before);
      expect(await clients[0]?.get('lock:mine:k')).toMatch(/^\d+\.5\./);
    } finally {
      for (const client of clients) client.disconnect();
      await fixture.close();
    }
  });
});
