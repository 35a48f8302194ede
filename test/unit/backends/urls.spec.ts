import * as ioredis from 'ioredis';
import { loadBackend } from '../../../lib/backends/backend.loader.js';
import { parseRedisUrl } from '../../../lib/backends/redis/client/redis.url.js';
import { redis, redisQuorum } from '../../../lib/backends/redis/index.js';
import { parseServerUrl } from '../../../lib/backends/sql/config/sql.url.js';
import { postgres } from '../../../lib/backends/sql/postgres/index.js';
import { zookeeper } from '../../../lib/backends/zookeeper/index.js';
import { parseZookeeperUrl } from '../../../lib/backends/zookeeper/zookeeper.url.js';

// These tests only parse URLs. A backend does not connect before its first request.

function parse(url: string): unknown {
  if (url.startsWith('redis')) return parseRedisUrl(url, ioredis);
  return url.startsWith('zookeeper') ? parseZookeeperUrl(url) : parseServerUrl(url);
}

describe.each([
  ['spaces', (url: string) => `  ${url} `],
  ['a carriage return', (url: string) => `${url}\r`],
])('a URL with %s', (_, pad) => {
  it.each([
    ['memory:', 'memory'],
    ['sqlite:./locks.db?table=locks', 'sqlite'],
    ['postgres://127.0.0.1/shop', 'postgres'],
    ['mysql://127.0.0.1/shop', 'mysql'],
    ['redis://127.0.0.1/0', 'redis'],
    ['zookeeper://127.0.0.1/shop', 'zookeeper'],
  ])('is accepted by LockModule: %s', async (url, name) => {
    expect((await loadBackend(pad(url))).name).toBe(name);
  });

  it('is accepted by the backend factories', () => {
    const url = pad('postgres://127.0.0.1/shop');
    const backends = [
      postgres({ url, listen: url }),
      redis({ url: pad('redis://127.0.0.1/0') }),
      zookeeper({ url: pad('zookeeper://127.0.0.1/shop') }),
    ];
    expect(backends.map(({ name }) => name)).toEqual(['postgres', 'redis', 'zookeeper']);
  });

  it('does not give a server two votes in a quorum', () => {
    const targets = ['redis://a', pad('redis://a'), 'redis://b'].map((url) => ({ url }));
    expect(() => redisQuorum(targets)).toThrow('the same server twice');
  });
});

describe('a URL scheme in upper case', () => {
  it.each([
    ['MEMORY:', 'memory'],
    ['SQLITE:./locks.db', 'sqlite'],
    ['POSTGRES://127.0.0.1/shop', 'postgres'],
    ['MARIADB://127.0.0.1/shop', 'mysql'],
    ['REDISS://127.0.0.1', 'redis'],
    ['ZOOKEEPER://127.0.0.1/shop', 'zookeeper'],
    ['CASSANDRA://127.0.0.1/shop?localDataCenter=dc1', 'cassandra'],
    ['MONGODB://127.0.0.1/shop', 'mongodb'],
    ['MongoDB+SRV://cluster.example.test/shop', 'mongodb'],
  ])('is accepted: %s', async (url, name) => {
    expect((await loadBackend(url)).name).toBe(name);
  });

  it('is accepted in the option `listen`', () => {
    const url = 'POSTGRES://127.0.0.1/shop';
    expect(postgres({ url, listen: url }).name).toBe('postgres');
  });
});

it.each(['memory://', 'memory://?singleProcess=true'])('accepts %s', async (url) => {
  expect((await loadBackend(url)).name).toBe('memory');
});

describe('a password that would be read as a host or a path', () => {
  it.each([
    'zookeeper://u:12/canary@h',
    'zookeeper://u:4711/canary@h:2181/shop',
    'zookeeper://app:one@canary/three@h',
    'zookeeper://h:2181?password=a@canary',
    'postgres://app:123/canary@db',
    'postgres://app:/canary@db',
    'postgres://app:12345/canary@db:5432',
    'mysql://app:one@canary/three@db',
    'redis://h?password=a@canary',
    'redis://h:6379?family=0&password=a@canary',
    'redis+sentinel://u:12/canary@h',
    'zookeeper://zk:2181/canary@prod',
    'postgres://u:p@localhost/canary@eu',
  ])('is refused, and not revealed: %s', (url) => {
    expect(() => parse(url)).toThrow('%40');
    expect(() => parse(url)).not.toThrow('canary');
  });

  it.each([
    ['zookeeper://zk/team@prod', { chroot: '/team@prod' }],
    ['zookeeper://u:a?b=c@zk', { credentials: 'u:a?b=c' }],
    ['postgres://u:p@db/shop%40eu', { driverOptions: { database: 'shop@eu' } }],
    ['postgres://u@server:p@ss@db/shop', { driverOptions: { user: 'u@server', password: 'p@ss' } }],
    ['postgres://u:p@db/shop?application_name=a@b', { driverOptions: { application_name: 'a@b' } }],
    ['redis://:123?a=b#c@h', { isCluster: false }],
  ])('is not suspected in %s', (url, parsed) => {
    expect(parse(url)).toMatchObject(parsed);
  });
});
