import { inspect } from 'node:util';
import { jest } from '@jest/globals';
import * as ioredis from 'ioredis';
import { createClient, createCluster } from 'redis';
import { createClientSource, type RedisTarget } from '../../../../lib/backends/redis/client/redis.target.js';
import { redis, redisQuorum } from '../../../../lib/backends/redis/index.js';
import { getFindings, StrictMode } from '../../../../lib/core/diagnostics/strict-mode.js';

// No client of this spec may connect: some name the default address, where another Redis may be listening.
beforeAll(() => {
  jest.spyOn(ioredis.Redis.prototype, 'connect').mockResolvedValue();
  jest.spyOn(ioredis.Cluster.prototype, 'connect').mockResolvedValue();
});

afterAll(() => jest.restoreAllMocks());

function getOptions(target: RedisTarget, timeoutMs = 2_000): ioredis.RedisOptions {
  return (createClientSource(target, ioredis).create(timeoutMs) as ioredis.Redis).options;
}

const SENTINEL = { sentinels: [{ host: 'a', port: 26379 }], name: 'shop' };

describe('the connections to Sentinels', () => {
  it.each([{ url: 'redis+sentinel://a/shop' }, { connection: SENTINEL }])(
    'time out early enough to ask another Sentinel: %j',
    (target) => {
      expect(getOptions(target).sentinelCommandTimeout).toBe(750);
      expect(getOptions(target, 8_000).sentinelCommandTimeout).toBe(3_000);
    },
  );

  it("keep the user's timeout", () => {
    expect(getOptions({ connection: { ...SENTINEL, sentinelCommandTimeout: 99 } }).sentinelCommandTimeout).toBe(99);
  });

  it('have no failover detector, even if the user asks for it', () => {
    expect(getOptions({ connection: { ...SENTINEL, failoverDetector: true } }).failoverDetector).toBe(false);
  });
});

describe('the TLS server name', () => {
  it.each<[RedisTarget, object | undefined]>([
    [{ url: 'rediss://cache.example.com' }, { servername: 'cache.example.com' }],
    [{ url: 'rediss://cache.example.com.' }, { servername: 'cache.example.com' }],
    [{ url: 'rediss://192.0.2.1' }, {}],
    [{ url: 'rediss://[2001:db8::1]' }, {}],
    [{ url: 'redis://cache' }, undefined],
    [{ url: 'rediss+sentinel://a/shop' }, {}],
    [{ url: 'rediss://cache', connection: { tls: { servername: 'other' } } }, { servername: 'other' }],
    [{ connection: { host: 'cache', tls: { ca: 'x' } } }, { ca: 'x', servername: 'cache' }],
    [{ connection: { host: 'cache', tls: true as never } }, { servername: 'cache' }],
    [{ connection: { host: 'cache', tls: { servername: '' } } }, { servername: '' }],
    [{ connection: { host: 'cache', path: '/redis.sock', tls: {} } }, {}],
    [{ connection: { ...SENTINEL, host: 'cache', tls: {} } }, {}],
  ])('with %j, the TLS options are %j', (target, tls) => {
    expect(getOptions(target).tls).toEqual(tls);
  });

  it('is added to a TLS profile of ioredis', () => {
    const { tls } = getOptions({ connection: { host: 'cache', tls: 'RedisCloudFixed' as never } });
    expect(tls).toEqual({ ca: expect.stringContaining('CERTIFICATE'), servername: 'cache' });
  });
});

describe('`url` with `connection`', () => {
  const tls = { ca: 'x' };

  it.each<[string, object, object]>([
    ['rediss://cache:7000/2', { tls }, { host: 'cache', port: 7000, db: 2, tls: { ...tls, servername: 'cache' } }],
    ['redis://cache', { tls }, { tls: { ...tls, servername: 'cache' } }],
    ['rediss://cache', { tls: false }, { tls: { servername: 'cache' } }],
    ['redis://cache', { host: undefined, keepAlive: undefined }, { host: 'cache', keepAlive: 10_000 }],
    ['redis://cache', { password: 'b', socketTimeout: 9 }, { password: 'b', socketTimeout: 9 }],
    ['redis://:a@cache', { password: 'b' }, { password: 'a' }],
    ['rediss+sentinel://a/shop', { tls }, { tls, sentinelTLS: tls, enableTLSForSentinelMode: true }],
    ['redis+sentinel://a/shop', { tls }, { tls, sentinelTLS: tls, enableTLSForSentinelMode: true }],
    ['rediss+sentinel://a/shop', { tls, sentinelTLS: { ca: 'y' } }, { tls, sentinelTLS: { ca: 'y' } }],
    ['redis+sentinel://a/shop', { failoverDetector: true }, { failoverDetector: false }],
  ])('merges %s and %j', (url, connection, expected) => {
    expect(getOptions({ url, connection })).toMatchObject(expected);
  });

  it('applies the options to a cluster, which sends no server name', () => {
    const natMap = { 'a:1': { host: 'b', port: 2 } };
    const connection = { tls, natMap, keyPrefix: 'shop:' };
    const options = getOptions({ url: 'rediss+cluster://a', connection }) as ioredis.ClusterOptions;
    expect(options).toMatchObject({ natMap, keyPrefix: 'shop:' });
    expect(options.redisOptions?.tls).toEqual({ ...tls, checkServerIdentity: expect.any(Function) });
  });

  it.each<[string, () => unknown]>([
    ['a host', () => ({ host: 'canary' })],
    ['a port', () => ({ port: 7000 })],
    ['a path', () => ({ path: '/canary' })],
    ['a database', () => ({ db: 0 })],
    ['Sentinels', () => SENTINEL],
    ['the name of a master', () => ({ name: 'canary' })],
    ['a `url`', () => ({ url: 'redis://:canary@other' })],
    ['a `socket`', () => ({ socket: { host: 'canary' } })],
    ['a URL string', () => 'redis://:canary@other'],
    ['a URL object', () => new URL('redis://:canary@other')],
    ['an ioredis client', () => new ioredis.Redis({ password: 'canary' })],
    ['a node-redis client', () => createClient({ password: 'canary' })],
    ['null', () => null],
  ])('refuses %s as a second address', (_name, createConnection) => {
    const target = { url: 'redis://cache', connection: createConnection() } as RedisTarget;
    const refusal = { code: 'LOCK_OPTIONS', option: 'connection', message: expect.not.stringContaining('canary') };
    expect(() => redis(target)).toThrow(expect.objectContaining(refusal));
    expect(() => redisQuorum([target, { url: 'redis://a' }, { url: 'redis://b' }])).toThrow(
      expect.objectContaining(refusal),
    );
  });
});

describe.each<[string, (target: RedisTarget, onWarning: (message: string) => void) => object]>([
  ['redis()', (target, onWarning) => redis({ ...target, onWarning })],
  [
    'redisQuorum()',
    (target, onWarning) => redisQuorum([{ url: 'redis://a' }, target, { url: 'redis://b' }], { onWarning }),
  ],
])('the warnings of %s', (_name, createBackend) => {
  /** Returns the IDs of the warnings, after checking that they have no password, and that `strict` accepts them. */
  function getWarningIds(target: object): string[] {
    const messages: string[] = [];
    const backend = createBackend(target as RedisTarget, (message) => messages.push(message));
    expect(inspect(messages)).not.toContain('canary');
    expect(messages).toHaveLength(getFindings(backend).size);
    StrictMode.parse(true)?.checkFindings(backend);
    return [...getFindings(backend).keys()];
  }

  describe.each<[string, (host: string, port: number, db: number) => unknown]>([
    ['a URL string', (host, port, db) => `redis://:canary@${host}:${port}/${db}`],
    ['a string without a scheme', (host, port, db) => `${host}:${port}/${db}`],
    ['a URL object', (host, port, db) => new URL(`redis://:canary@${host}:${port}/${db}`)],
    ["BullMQ's { url }", (host, port, db) => ({ host: undefined, url: `redis://:canary@${host}:${port}/${db}` })],
    ["node-redis's { socket }", (host, port, database) => ({ socket: { host, port }, database, password: 'canary' })],
    ['an ioredis client', (host, port, db) => new ioredis.Redis({ host, port, db, password: 'canary' })],
    ['a node-redis client', (host, port, db) => createClient({ url: `redis://:canary@${host}:${port}/${db}` })],
  ])('%s as `connection`', (_form, createConnection) => {
    it.each([
      ['cache', 6379, 0, 'redis-connection-ignored'],
      ['localhost', 6380, 0, 'redis-connection-ignored'],
      ['localhost', 6379, 1, 'redis-connection-ignored'],
      ['localhost', 6379, 0, 'redis-connection-default'],
      ['127.0.0.1', 6379, 0, 'redis-connection-default'],
    ])('for %s:%d/%d causes %s, and still selects localhost', (host, port, db, id) => {
      const target = { connection: createConnection(host, port, db) } as RedisTarget;
      expect(getWarningIds(target)).toEqual([id]);
      expect(getOptions(target)).toMatchObject({ host: 'localhost', port: 6379, db: 0 });
    });
  });

  it.each<[string, () => unknown]>([
    ['a Sentinel URL', () => 'redis+sentinel://localhost:6379/shop'],
    ['an invalid URL', () => 'redis://:canary/@@'],
    ['a Sentinel client', () => new ioredis.Redis(SENTINEL)],
    ['an ioredis cluster', () => new ioredis.Cluster([{ host: 'cache' }])],
    ['a node-redis cluster', () => createCluster({ rootNodes: [{ url: 'redis://cache' }] })],
    ["node-redis's { rootNodes }", () => ({ rootNodes: [{ url: 'redis://cache' }] })],
    ['a list of nodes', () => [{ host: 'cache' }]],
  ])('%s as `connection` is unsafe', (_form, createConnection) => {
    expect(getWarningIds({ connection: createConnection() })).toEqual(['redis-connection-ignored']);
  });

  it.each([
    { connection: {} },
    { connection: { port: 7000 } },
    { connection: { host: 'cache', url: 'redis://other' } },
    { connection: { path: '/redis.sock', socket: { host: 'other' } } },
    { connection: { ...SENTINEL, url: 'redis://other' } },
    { url: 'redis://cache', connection: { password: 'canary' } },
    { url: 'redis+sentinel://a/shop' },
  ])('%j causes none', (target) => {
    expect(getWarningIds(target)).toEqual([]);
  });

  function expectWarning(target: object, id: string, text: string): void {
    expect(getWarningIds(target)).toEqual([id]);
    const onWarning = jest.fn();
    createBackend(target as RedisTarget, onWarning);
    expect(onWarning).toHaveBeenCalledWith(expect.stringContaining(text));
  }

  const withSentinel = (node: object): object => ({ ...SENTINEL, sentinels: [...SENTINEL.sentinels, node] });

  it.each<[object, string]>([
    [{ connection: { host: undefined, password: 'canary' } }, 'connection.host'],
    [{ connection: { host: null } }, 'connection.host'],
    [{ connection: { host: '', port: 7000 } }, 'connection.host'],
    [{ connection: { path: undefined } }, 'connection.path'],
    [{ connection: { url: undefined } }, 'connection.url'],
    [{ connection: { sentinels: undefined, name: 'shop' } }, 'connection.sentinels'],
    [{ connection: withSentinel({ host: undefined }) }, 'connection.sentinels[1].host'],
    [{ connection: withSentinel({ host: '' }) }, 'connection.sentinels[1].host'],
    [{ url: undefined, connection: { tls: {} } }, 'url'],
    [{ connection: null }, 'connection'],
    [{ connection: '' }, 'connection'],
  ])('%p names the empty `%s`', (target, option) => {
    expectWarning(target, 'redis-connection-default', `\`${option}\` has no value`);
  });

  it.each<[object, string, string]>([
    [{ host: 'cache', port: 'tcp://10.0.0.1:6379' }, 'port', 'Kubernetes'],
    [{ host: 'cache', port: NaN }, 'port', 'Kubernetes'],
    [{ host: 'cache', port: 0 }, 'port', 'from 1 to 65535'],
    [{ host: 'cache', port: 65_536 }, 'port', 'from 1 to 65535'],
    [{ host: 'cache', port: 'redis://:canary@cache' }, 'port', 'from 1 to 65535'],
    [{ host: '$(REDIS_HOST)' }, 'host', 'not expanded'],
    [{ host: '$REDIS_HOST' }, 'host', 'not expanded'],
    [{ host: 'undefined' }, 'host', 'not set'],
    [{ host: 'redis://:$canary@cache:6379' }, 'host', 'as `url`'],
    [{ host: 'cache:6379' }, 'host', 'only a name or an IP address'],
    [{ host: 'canary@cache' }, 'host', 'only a name or an IP address'],
    [{ host: '"cache"' }, 'host', 'only a name or an IP address'],
    [{ host: 'cache\r' }, 'host', 'only a name or an IP address'],
    [{ host: 'cache', tls: 'false' }, 'tls', 'turns TLS on'],
    [{ host: 'cache', tls: '0' }, 'tls', 'turns TLS on'],
    [{ ...SENTINEL, enableTLSForSentinelMode: true, tls: 'False' }, 'tls', 'turns TLS on'],
    [withSentinel({ host: '$(SENTINEL_HOST)' }), 'sentinels[1].host', 'not expanded'],
    [withSentinel({ host: 'b', port: 'tcp://10.0.0.1:26379' }), 'sentinels[1].port', 'Kubernetes'],
  ])('the connection %p names the wrong `%s`', (connection, option, advice) => {
    expectWarning({ connection }, 'redis-setting-invalid', `\`connection.${option}\` seems to be wrong`);
    expectWarning({ connection }, 'redis-setting-invalid', advice);
  });

  it.each<[object, string]>([
    [{ url: 'redis://:canary@$(REDIS_HOST):6379' }, 'url'],
    [{ url: 'valkey://undefined:6379' }, 'url'],
    [{ url: 'redis+sentinel://a,$(SECOND),$(THIRD)/shop' }, 'url'],
    [{ url: 'redis+cluster://a:7000,null:7000' }, 'url'],
    [{ url: 'redis://cache', connection: { tls: 'false' } }, 'connection.tls'],
    [{ url: 'redis+cluster://cache', connection: { tls: 'false' } }, 'connection.tls'],
  ])('%j names the wrong `%s`', (target, option) => {
    expectWarning(target, 'redis-setting-invalid', `\`${option}\` seems to be wrong`);
  });

  it.each<object>([
    { url: undefined, connection: { host: 'localhost', port: undefined, path: undefined } },
    { url: 'redis://cache', connection: { host: undefined } },
    { url: ' redis://undefined:$(canary)@[::1]:6379\r' },
    { url: 'rediss://cache', connection: { tls: 'false' } },
    { connection: { host: 'shop_redis-1.bücher.example.', port: '6379\r' } },
    { connection: { host: 'fe80::1%eth0', tls: false } },
    { connection: { host: 'cache', tls: 'true' } },
    { connection: { host: 'cache', tls: 'RedisCloudFixed' } },
    { connection: { host: undefined, port: NaN, tls: { host: 'cache', port: 6380 } } },
    { connection: { host: undefined, port: NaN, path: '/redis.sock' } },
    { connection: { host: undefined, port: NaN, Connector: ioredis.SentinelConnector } },
    { connection: { ...SENTINEL, host: undefined, port: NaN, tls: 'false' } },
    { connection: withSentinel({ port: 26380 }) },
    { connection: withSentinel({ host: 'b', port: NaN }) },
  ])('%p works, and causes none', (target) => {
    expect(getWarningIds(target)).toEqual([]);
  });

  it('a `client` causes one only if it uses Sentinel, and stays unchanged', () => {
    const client = new ioredis.Redis({ ...SENTINEL, failoverDetector: true });
    const options = { ...client.options };
    expect(getWarningIds({ client })).toEqual(['redis-sentinel-client']);
    expect(client.options).toEqual(options);
    expect(getWarningIds({ client: new ioredis.Redis({ host: 'cache' }) })).toEqual([]);
  });
});
