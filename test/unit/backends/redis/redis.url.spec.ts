import { inspect } from 'node:util';
import { jest } from '@jest/globals';
import { parseRedisUrl } from '../../../../lib/backends/redis/client/redis.url.js';
import { redis } from '../../../../lib/backends/redis/index.js';
import { LockOptionsError } from '../../../../lib/core/contract/errors.js';
import * as ioredis from 'ioredis';

/*
 * A Sentinel client starts to connect in its constructor. After the failed attempt, ioredis leaves
 * a two-second timer that keeps the Jest worker alive.
 */
beforeAll(() => {
  jest.spyOn(ioredis.Redis.prototype, 'connect').mockResolvedValue();
  jest.spyOn(ioredis.Cluster.prototype, 'connect').mockResolvedValue();
});

afterAll(() => jest.restoreAllMocks());

function createClient(url: string): { client: ioredis.Redis | ioredis.Cluster; isCluster: boolean } {
  const { create, isCluster } = parseRedisUrl(url, ioredis);
  return { client: create(2_000) as unknown as ioredis.Redis | ioredis.Cluster, isCluster };
}

function getClientOptions(url: string): Record<string, unknown> {
  return { ...createClient(url).client.options };
}

function getError(url: string): LockOptionsError {
  try {
    parseRedisUrl(url, ioredis);
  } catch (error) {
    if (error instanceof LockOptionsError) return error;
    throw error;
  }
  throw new Error('The URL was accepted.');
}

describe('parseRedisUrl()', () => {
  it.each([
    ['redis://localhost', { host: 'localhost', port: 6379, db: 0 }],
    ['redis://localhost:7000/3', { host: 'localhost', port: 7000, db: 3 }],
    ['redis://user:p%40ss@10.0.0.1:6379', { host: '10.0.0.1', username: 'user', password: 'p@ss' }],
    ['redis://:secret@h', { host: 'h', password: 'secret', username: undefined }],
    ['REDISS://h', { host: 'h', tls: { servername: 'h' } }],
    ['redis://[::1]:6380', { host: '::1', port: 6380 }],
    ['redis://:secret@h.internal:6379?family=0', { host: 'h.internal', family: 0 }],
    ['redis://h/2?family=6', { db: 2, family: 6 }],
    [
      'redis+sentinel://u:p@a,b:26380/shop/2',
      {
        ...{ name: 'shop', db: 2, username: 'u', password: 'p' },
        sentinels: [
          { host: 'a', port: 26379 },
          { host: 'b', port: 26380 },
        ],
      },
    ],
  ])('parses %s', (url, expected) => {
    const options = getClientOptions(url);
    for (const [name, value] of Object.entries(expected))
      expect([name, options[name] ?? undefined]).toEqual([name, value]);
  });

  it('uses TLS for both the Sentinels and the master with rediss+sentinel://', () => {
    const options = getClientOptions('rediss+sentinel://u:p@a/shop');
    expect(options).toMatchObject({ tls: {}, sentinelTLS: {}, enableTLSForSentinelMode: true });
    expect(getClientOptions('redis+sentinel://u:p@a/shop')).toMatchObject({ enableTLSForSentinelMode: false });
  });

  it('creates a cluster client that uses the credentials and TLS for every node', () => {
    const { client, isCluster } = createClient('rediss+cluster://u:p@a:7000,b:7001');
    expect([isCluster, client.isCluster]).toEqual([true, true]);
    expect((client as ioredis.Cluster).options.redisOptions).toMatchObject({ username: 'u', password: 'p', tls: {} });
  });

  it.each([
    'redis:',
    'redis://',
    'http://h',
    'redis://a:1,b:2',
    'redis://h:99999',
    'redis://h/x',
    'redis://h?family=5',
    'redis://h?password=canary-secret',
    'redis://h?family=0&family=4',
    'rediss://h?rejectUnauthorized=false',
    'redis+sentinel://h',
    'redis+cluster://h/1',
    'redis://u:%ZZ@h',
    'redis://canary-secret@@h',
    'redis://u:canary-secret@h h',
  ])('rejects %s without echoing credentials', (url) => {
    expect(() => redis({ url })).toThrow(expect.objectContaining({ code: 'LOCK_OPTIONS', option: 'url' }));
    try {
      redis({ url });
    } catch (error) {
      expect(String((error as Error).stack)).not.toContain('canary-secret');
    }
  });
});

describe('a URL that is built from environment variables', () => {
  it.each([
    ['redis://:canary@cache:tcp://10.0.0.1:6379', 'Kubernetes'],
    ['redis://:canary@cache:NaN/0', 'Kubernetes'],
    ['redis+sentinel://a:tcp://10.0.0.1:26379/shop', 'Kubernetes'],
    ['redis+cluster://a:7000,b:NaN', 'Kubernetes'],
    ['redis://:canary@$(REDIS_HOST):$(REDIS_PORT)', 'not expanded'],
    ['$(REDIS_URL)', 'not expanded'],
    ['redis://undefined:undefined', 'not set'],
    ['redis://redis://:canary@cache:6379', 'two schemes'],
    ['redis://cache?password=$canary', 'settings. Supported formats'],
    ['redis://undefined:$(canary)@cache:99999', 'port. Supported formats'],
  ])('%s is rejected with its likely cause', (url, advice) => {
    const error = getError(url);
    expect(error.message).toContain(advice);
    expect(inspect(error, { depth: 9, showHidden: true })).not.toContain('canary');
  });
});

describe('certificate files in a URL', () => {
  it.each([
    ['redis://h?sslrootcert=canary.pem', 'requires TLS'],
    ['redis+cluster://h?sslcert=canary.pem&sslkey=canary.key', 'requires TLS'],
    ['rediss://h?sslcert=canary.pem', 'both `sslcert` and `sslkey`'],
    ['rediss://h?sslrootcert=canary.pem', 'readable file (ENOENT)'],
    ['rediss://h?sslrootcert=', 'readable file'],
    ['rediss://h?sslrootcert=package.json', 'PEM format'],
    ['rediss://h?sslrootcert=canary.pem&sslrootcert=canary.crt', 'the same parameter twice'],
    ['rediss://h?sslrootcert=canary.pem&db=1', 'unsupported query'],
  ])('rejects %s, and does not echo the path', (url, problem) => {
    const error = getError(url);
    expect(error.message).toContain(problem);
    expect(inspect(error, { depth: 9, showHidden: true })).not.toContain('canary');
  });
});

describe.each([
  ['redis', 'h:6379/0'],
  ['rediss', 'h'],
  ['redis+sentinel', 'a,b/shop'],
  ['redis+cluster', 'a:7000,b:7001'],
])('a password that is not percent-encoded in a %s:// URL', (scheme, address) => {
  it.each([
    'canary@canary',
    'canary/canary',
    '/canary',
    'canary/canary?canary',
    '123/canary?canary',
    'canary@canary/canary',
    'canary@canary#canary',
    'canary@canary?canary',
  ])('%s gets a hint, and is not echoed', (password) => {
    const error = getError(`${scheme}://app:${password}@${address}`);
    expect(error.option).toBe('url');
    expect(error.message).toMatch(/password.*Percent-encode.*%40.*%2F.*%23.*%3F/);
    expect(inspect(error, { depth: 9, showHidden: true })).not.toContain('canary');
    const options = getClientOptions(`${scheme}://app:${encodeURIComponent(password)}@${address}`);
    expect(options['redisOptions'] ?? options).toMatchObject({ password });
  });

  it('gets a hint for a raw %, and is not echoed', () => {
    const error = getError(`${scheme}://app:100%canary@${address}`);
    expect(error.message).toContain('Write a literal % as %25');
    expect(inspect(error, { depth: 9, showHidden: true })).not.toContain('canary');
  });

  it('is not blamed for an invalid port', () => {
    const { message } = getError(`${scheme}://app:secret@h:99999`);
    expect(message).toContain('invalid host or port. Supported formats:');
    expect(message).not.toMatch(/percent-encode/i);
  });
});

describe('redis() options', () => {
  const url = 'redis://localhost';
  it.each([
    [{}, 'url'],
    [{ url, client: {} }, 'url'],
    [{ connection: {}, client: {} }, 'url'],
    [{ client: {} }, 'client'],
    [{ url, prefix: 1 }, 'prefix'],
    [{ url, keyOf: 'x' }, 'keyOf'],
    [{ url, compat: 'redisson' }, 'compat'],
    [{ url, foreignRetry: '2s' }, 'foreignRetry'],
    [{ url, foreignRetry: '10' }, 'foreignRetry'],
    [{ url, minReplicas: -1 }, 'minReplicas'],
    [{ url: 'redis+cluster://h', minReplicas: 1 }, 'minReplicas'],
    [{ url, strict: true }, 'strict'],
    [{ url, retryDelay: 1 }, 'retryDelay'],
  ])('rejects %j and names the option', (options, option) => {
    expect(() => redis(options as never)).toThrow(expect.objectContaining({ code: 'LOCK_OPTIONS', option }));
  });
});
