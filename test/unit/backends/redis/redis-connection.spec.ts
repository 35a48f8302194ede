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

it('reads replies in their RESP2 shape, whatever `connection` says', () => {
  expect(getOptions({ connection: { host: 'cache', replyMapping: 'resp3' } }).replyMapping).toBe('legacy');
});

it.each<[ioredis.RedisOptions, number]>([
  [{}, 2],
  [{ maintNotifications: 'disabled' }, 2],
  [{ maintNotifications: 'auto' }, 3],
  [{ protocol: 3 }, 3],
])('with the `connection` %j, uses version %i of the protocol', (connection, protocol) => {
  expect(getOptions({ url: 'redis://cache', connection }).protocol).toBe(protocol);
});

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

describe("the duplicates of the user's client", () => {
  it('follow the TLS options and Sentinel password that are assigned to it', () => {
    const client = new ioredis.Redis({ ...SENTINEL, sentinelPassword: 'old', tls: { cert: 'old' } });
    const options = getOptions({ client });
    const renewed = { sentinelPassword: 'new', tls: { cert: 'new' } };

    Object.assign(client.options, renewed);

    expect(options).toMatchObject(renewed);
  });

  it("have the backend's timeouts in a cluster, and the client's way to reach it", () => {
    const kept = { natMap: { 'a:1': { host: 'b', port: 2 } }, dnsLookup: () => undefined, keyPrefix: 'shop:' };
    const client = new ioredis.Cluster([{ host: 'a' }], { ...kept, redisOptions: { password: 'a' } });

    expect(getOptions({ client })).toMatchObject({ ...kept, redisOptions: { password: 'a', socketTimeout: 2_000 } });
    expect(client.options.redisOptions).toEqual({ password: 'a' });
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
    const { tls } = getOptions({ connection: { host: 'cache', tls: 'RedisCloudFixed' } });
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
])('the warnings and refusals of %s', (_name, createBackend) => {
  /** Returns the IDs of the warnings, after checking that they have no password, and that `strict` accepts them. */
  function getWarningIds(target: object): string[] {
    const messages: string[] = [];
    const backend = createBackend(target as RedisTarget, (message) => messages.push(message));
    expect(inspect(messages)).not.toContain('canary');
    expect(messages).toHaveLength(getFindings(backend).size);
    StrictMode.parse(true)?.checkFindings(backend);
    return [...getFindings(backend).keys()];
  }

  function expectRefusal(target: object, advice: string): void {
    const create = (): object => createBackend(target as RedisTarget, () => undefined);
    expect(create).toThrow(expect.objectContaining({ code: 'LOCK_OPTIONS', option: 'connection' }));
    expect(create).toThrow(advice);
    expect(create).not.toThrow('canary');
  }

  it.each<[string, () => unknown, string]>([
    ['a URL string', () => 'redis://:canary@cache', 'as `url`'],
    ['a string without a scheme', () => 'localhost:6379', 'as `url`'],
    ['a URL object', () => new URL('redis://:canary@cache'), 'as `url`'],
    ["BullMQ's { url }", () => ({ host: undefined, url: 'redis://:canary@cache' }), '`url` next to'],
    ["node-redis's { socket }", () => ({ socket: { host: 'cache' }, password: 'canary' }), '`host` and `port`'],
    ['an ioredis client', () => new ioredis.Redis({ host: 'cache', password: 'canary' }), 'as `client`'],
    ['a node-redis client', () => createClient({ url: 'redis://:canary@cache' }), 'as `client`'],
    ['an ioredis cluster', () => new ioredis.Cluster([{ host: 'cache' }]), 'as `client`'],
    ['a node-redis cluster', () => createCluster({ rootNodes: [{ url: 'redis://cache' }] }), 'as `client`'],
    ["node-redis's { rootNodes }", () => ({ rootNodes: [{ url: 'redis://cache' }] }), 'redis+cluster://'],
    ['a list of nodes', () => [{ host: 'cache' }], 'redis+cluster://'],
  ])('%s as `connection` is refused', (_form, createConnection, advice) => {
    expectRefusal({ connection: createConnection() }, advice);
  });

  it.each([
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

  it.each<object>([
    { connection: {} },
    { connection: { port: 7000 } },
    { connection: { host: undefined, password: 'canary' } },
    { connection: { host: null } },
    { connection: { host: '', port: 7000 } },
    { connection: { path: undefined } },
    { connection: { url: undefined } },
    { connection: { sentinels: undefined, name: 'shop' } },
    { connection: { sentinels: [], name: 'shop' } },
    { connection: withSentinel({ host: undefined }) },
    { connection: withSentinel({ host: '' }) },
    { connection: withSentinel({ port: 26380 }) },
    { url: undefined, connection: { tls: {} } },
    { connection: null },
    { connection: '' },
  ])('%p is refused, because it has no address', (target) => {
    expectRefusal(target, 'environment variable');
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
    { connection: withSentinel({ host: 'b', port: NaN }) },
  ])('%p works, and causes none', (target) => {
    expect(getWarningIds(target)).toEqual([]);
  });

  it('a `client` causes none, and stays unchanged', () => {
    const client = new ioredis.Redis({ ...SENTINEL, failoverDetector: true });
    const options = { ...client.options };
    expect(getWarningIds({ client })).toEqual([]);
    expect(getOptions({ client })).toMatchObject({ ...SENTINEL, failoverDetector: false, socketTimeout: 2_000 });
    expect(client.options).toEqual(options);
    expect(getWarningIds({ client: new ioredis.Redis({ host: 'cache' }) })).toEqual([]);
  });
});
