// The probe for a sharding proxy, on servers that have no shards.
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { redis, type RedisLockOptions } from '../../../../lib/backends/redis/index.js';
import { createKeyNames } from '../../../../lib/backends/redis/protocol/key-names.js';
import { ShardProbe } from '../../../../lib/backends/redis/protocol/shard-probe.js';
import { Locker } from '../../../../lib/core/index.js';
import { latency } from '../../../support/proxy/latency.toxic.js';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { refusalOf } from '../../../support/refusal-of.js';
import { LEAST_PRIVILEGES } from '../../../support/servers/least-privileges.js';
import { type RedisServer, startRedis } from '../../../support/servers/redis-server.js';

/** A chunk can have other replies too. */
const INFO_REPLIES = /\$\d+\r\n# Server[^]*?# Keyspace\r\n(db.*\r\n)*\r\n/g;

let server: RedisServer;
let proxy: TcpProxy;

beforeAll(async () => {
  server = await startRedis();
  proxy = await TcpProxy.start(server.url);
}, 120_000);
afterEach(() => proxy.heal());
afterAll(async () => {
  await proxy.close();
  await server.stop();
});

/** Runs the startup checks, and returns their warnings and their error. */
async function start(options: RedisLockOptions, namespace?: string): Promise<unknown[]> {
  const findings: unknown[] = [];
  const locker = new Locker(redis({ ...options, onWarning: (text) => findings.push(text) }), { namespace });
  await locker.ping().catch((error: unknown) => findings.push(error));
  await locker.close();
  return findings;
}

/** Collects the names of the commands that the server receives through the proxy. */
function recordCommands(): string[] {
  const commands: string[] = [];
  let traffic = '';
  proxy.filter((direction, chunk) => {
    if (direction === 'toClient') return chunk;
    traffic += chunk.toString();
    commands.splice(0, Infinity, ...[...traffic.matchAll(/^\*\d+\r\n\$\d+\r\n(\w+)\r/gm)].map(([, name = '']) => name));
    return chunk;
  });
  return commands;
}

const listProbeKeys = (): Promise<string[]> => server.administer((admin) => admin.keys('*probe*'));

async function createUser(rules: readonly string[]): Promise<string> {
  await server.administer((admin) => admin.call('ACL', 'SETUSER', 'app', 'reset', 'on', '>pw', ...rules));
  return Object.assign(new URL(proxy.url), { username: 'app', password: 'pw' }).href;
}

const COMMANDS = LEAST_PRIVILEGES.filter((rule) => !rule.startsWith('~'));

it('takes two requests before INFO, and leaves no key', async () => {
  await start({ url: server.url });
  const commands = recordCommands();
  expect(await start({ url: proxy.url, connection: { enableReadyCheck: false, disableClientInfo: true } })).toEqual([]);
  // The first script identifies the server, and the probe does not wait for it.
  expect(commands).toEqual(['auth', 'eval', 'eval', 'del', 'info', 'evalsha', 'evalsha', 'ping', 'quit']);
  expect(await listProbeKeys()).toEqual([]);
});

describe('if the ready check has shown that the server answers INFO', () => {
  afterEach(() => server.administer((admin) => admin.flushall()));

  it('does not delay the finding that the server evicts locks', async () => {
    const setEviction = (limit: string, policy: string): Promise<unknown> =>
      server.administer((admin) =>
        Promise.all([admin.config('SET', 'maxmemory', limit), admin.config('SET', 'maxmemory-policy', policy)]),
      );
    // As with a distant server, the probe does not end within the operation timeout.
    proxy.filter((_, chunk) => (chunk.includes('\r\ndel\r\n') ? Buffer.alloc(0) : chunk));
    await setEviction('100mb', 'volatile-lru');
    const locker = new Locker(redis({ url: proxy.url, onWarning: () => undefined }), { strict: true });
    const pingError = await locker.ping().catch((error: unknown) => error);
    const lockError = await locker.tryAcquire('order').catch((error: unknown) => error);
    await locker.close();
    await setEviction('0', 'noeviction');
    expect([pingError, lockError]).toMatchObject([{ code: 'LOCK_BACKEND' }, refusalOf('redis-eviction')]);
  });

  it('ends before the startup does, even if INFO then gets an imitated outage', async () => {
    let hasProbed = false;
    proxy.filter((direction, chunk) => {
      hasProbed ||= chunk.includes('nestjs-locked:probe');
      if (direction === 'toServer' || !hasProbed) return chunk;
      return Buffer.from(chunk.toString().replace(INFO_REPLIES, '-LOADING Redis is loading\r\n'));
    });
    proxy.add(latency({ latencyMs: 50 }));
    const locker = new Locker(redis({ url: proxy.url }));
    const failure = await locker.ping().catch((error: unknown) => error);
    const keys = await listProbeKeys();
    await locker.close();
    expect([failure, keys]).toMatchObject([{ transient: true }, []]);
  });
});

it('leaves the locks batched that are requested while it runs', async () => {
  await start({ url: server.url });
  const locker = new Locker(redis({ url: proxy.url }));
  await locker.using('connect', () => undefined);
  const commands = recordCommands();
  proxy.add(latency({ latencyMs: 20 }));
  const keys = Array.from({ length: 20 }, (_, i) => `order:${String(i)}`);
  await Promise.all([locker.ping(), ...keys.map((key) => locker.acquire(key, { wait: 0 }))]);
  const scripts = commands.filter((name) => name === 'evalsha');
  await locker.close({ drain: 0 });
  await server.administer((admin) => admin.flushall());
  // Two are for the test lock.
  expect(scripts).toHaveLength(3);
});

it('does not run during the locks of a Locker that is never pinged, which stay batched', async () => {
  await start({ url: server.url });
  const commands = recordCommands();
  const locker = new Locker(redis({ url: proxy.url }));
  await Promise.all(Array.from({ length: 20 }, (_, i) => locker.acquire(`order:${String(i)}`, { wait: 0 })));
  expect(commands.filter((name) => /^(eval|del)/.test(name))).toEqual(['evalsha']);
  await locker.close({ drain: 0 });
  await server.administer((admin) => admin.flushall());
});

it.each<[string, string[], Partial<RedisLockOptions>, string | undefined]>([
  ['one namespace', ['~lock:shop:*', '~nestjs-locked:*lock:shop:*'], {}, 'shop'],
  ['the names of keyOf', ['~{app}*', '~nestjs-locked:*:{app}*'], { keyOf: (key) => `{app}${key}` }, undefined],
  ['a keyPrefix', ['~app:lock:*', '~app:nestjs-locked:*'], { connection: { keyPrefix: 'app:' } }, undefined],
])('takes two requests for a user that is restricted to %s', async (_, patterns, options, namespace) => {
  await start({ url: server.url });
  const url = await createUser([...patterns, ...COMMANDS]);
  const commands = recordCommands();
  expect(await start({ url, ...options }, namespace)).toEqual([]);
  expect(commands.filter((name) => ['eval', 'del'].includes(name))).toEqual(['eval', 'del']);
  expect(await listProbeKeys()).toEqual([]);
});

it.each([
  ['its keys', ['~lock:*', ...['floor', 'queue', 'waiters'].map((part) => `~nestjs-locked:${part}*`), ...COMMANDS]],
  ['EVAL', [...LEAST_PRIVILEGES, '-eval']],
])('does not disturb the startup of a user that is denied %s', async (_, rules) => {
  await start({ url: server.url });
  expect(await start({ url: await createUser(rules), connection: { enableReadyCheck: false } })).toEqual([]);
});

it('reports only the denial of INFO to a user that is denied it', async () => {
  const url = await createUser([...LEAST_PRIVILEGES, '-info']);
  expect(await start({ url, connection: { enableReadyCheck: false } })).toEqual([
    expect.stringContaining('not allowed to run INFO'),
    expect.objectContaining({ code: 'LOCK_USAGE' }),
  ]);
});

it('probes without the namespace if keyOf refuses unknown keys in that namespace', async () => {
  const keyOf = (key: string): string => {
    if (/^shop:(?!order:)/.test(key)) throw new Error('Unknown key.');
    return `lock:${key}`;
  };
  await start({ url: server.url });
  const commands = recordCommands();
  expect(await start({ url: proxy.url, keyOf }, 'shop')).toEqual([]);
  expect(commands.filter((name) => ['eval', 'del'].includes(name))).toEqual(['eval', 'del']);
});

it("finds no shards with the user's clients", async () => {
  const ioredis = new Redis(server.adminUrl, { keyPrefix: 'app:', stringNumbers: true, enableAutoPipelining: true });
  const nodeRedis = await createClient({ url: server.url }).connect();
  const findings = [await start({ client: ioredis }), await start({ client: nodeRedis })];
  ioredis.disconnect();
  nodeRedis.destroy();
  expect(findings).toEqual([[], []]);
  expect(await listProbeKeys()).toEqual([]);
});

it('does not mistake a DEL that the driver has sent twice for shards', async () => {
  const dropped = proxy.dropNextReply((chunk) => chunk.includes('\r\ndel\r\n'));
  expect(await start({ url: proxy.url })).toEqual([]);
  expect(String(await dropped)).toBe(':64\r\n');
});

it('batches locks again after its second script has found no shards', async () => {
  const dropped = proxy.dropNextReply((chunk) => chunk.includes('\r\ndel\r\n'));
  const locker = new Locker(redis({ url: proxy.url }));
  await Promise.all([locker.ping(), dropped]);
  const commands = recordCommands();
  const leases = await Promise.all(['a', 'b', 'c'].map((key) => locker.acquire(key, { wait: 0 })));
  const scripts = commands.filter((name) => name === 'evalsha');
  await Promise.all(leases.map((lease) => lease.release()));
  await locker.close();
  expect(scripts).toHaveLength(1);
});

it.each(['eval', 'del'])('runs again if a client that resends nothing loses the reply to %s', async (command) => {
  const connection = { autoResendUnfulfilledCommands: false, enableReadyCheck: false };
  const locker = new Locker(redis({ url: proxy.url, connection }));
  const dropped = proxy.dropNextReply((chunk) => chunk.includes(`\r\n${command}\r\n`));
  const failure = await locker.ping().catch((error: unknown) => error);
  await dropped;
  const [secondPing] = await Promise.allSettled([locker.ping()]);
  await locker.close();
  await server.administer((admin) => admin.flushall());
  expect([failure, secondPing]).toMatchObject([{ transient: true }, { status: 'fulfilled' }]);
});

it('waits for the first connection of a client that resends nothing, as in a quorum', async () => {
  proxy.refuse();
  const client = new Redis(proxy.url, { autoResendUnfulfilledCommands: false }).on('error', () => undefined);
  const names = createKeyNames('k', 'lock:k', { isCluster: false, keyPrefix: '' });
  const probing = Promise.allSettled([new ShardProbe().run(client, names, () => undefined)]);
  await new Promise((resolve) => client.once('reconnecting', resolve));
  await proxy.heal();
  const results = await probing;
  client.disconnect();
  expect(results).toEqual([{ status: 'fulfilled', value: 'conclusive' }]);
});

it.each([
  ['is full', ['CONFIG', 'SET', 'maxmemory', '1'], ['CONFIG', 'SET', 'maxmemory', '0'], 'maxmemory'],
  [
    'lacks replicas',
    ['CONFIG', 'SET', 'min-replicas-to-write', '1'],
    ['CONFIG', 'SET', 'min-replicas-to-write', '0'],
    'too few replicas',
  ],
])('leaves it to the test lock to report a server that %s', async (_, change, undo, phrase) => {
  const send = ([command = '', ...args]: string[]): Promise<unknown> =>
    server.administer((admin) => admin.call(command, ...args));
  await send(change);
  const findings = await start({ url: server.url });
  await send(undo);
  expect(findings).toMatchObject([{ message: expect.stringContaining(phrase), transient: true }]);
  expect(await listProbeKeys()).toEqual([]);
});

describe('with imitated replies', () => {
  /** The probe's reply is an integer. Replies to INFO can precede and follow it. */
  const PROBE_REPLY = /^:.*/m;
  const hasProbeReply = (chunk: Buffer): boolean => PROBE_REPLY.test(chunk.toString());
  const replaceProbeReply = (chunk: Buffer, line: string): Buffer =>
    Buffer.from(chunk.toString().replace(PROBE_REPLY, line));

  /** Replaces the first reply to a request that contains `text`. */
  function replaceReply(text: string, reply: string): void {
    let state: 'waiting' | 'sent' | 'replaced' = 'waiting';
    proxy.filter((direction, chunk) => {
      if (direction === 'toServer' && state === 'waiting' && chunk.includes(text)) state = 'sent';
      if (direction === 'toServer' || state !== 'sent' || !hasProbeReply(chunk)) return chunk;
      state = 'replaced';
      return replaceProbeReply(chunk, reply);
    });
  }
  afterEach(() => server.administer((admin) => admin.flushall()));

  it.each([
    "-ERR 'EVAL' command keys must in same slot",
    '-ERR bad lua script for redis cluster',
    '-keys are on different servers',
    '-LOADING Redis is loading the dataset in memory',
  ])('starts quietly if only the probe is refused: %s', async (reply) => {
    replaceReply('nestjs-locked:probe', reply);
    expect(await start({ url: proxy.url })).toEqual([]);
  });

  it('probes again if the server has rejected writes only at first', async () => {
    replaceReply('nestjs-locked:probe', ':-1');
    await server.administer((admin) => admin.config('RESETSTAT'));
    await start({ url: proxy.url });
    // The first probe did write its keys, and the second has deleted its own.
    expect(await listProbeKeys()).toHaveLength(64);
    expect(await server.administer((admin) => admin.info('commandstats'))).toContain('cmdstat_eval:calls=2,');
  });

  it("repeats the probe on the test lock's shard if the shard of the first probe is down", async () => {
    await start({ url: server.url });
    const commands: string[] = [];
    let isForDeadShard = false;
    proxy.filter((direction, chunk) => {
      if (direction === 'toClient') {
        if (!isForDeadShard || !hasProbeReply(chunk)) return chunk;
        isForDeadShard = false;
        return replaceProbeReply(chunk, '-ERR Connection refused');
      }
      isForDeadShard ||= chunk.includes('lock:shop:');
      if (chunk.includes('\r\ndel\r\n')) commands.push('del');
      return chunk;
    });
    expect(await start({ url: proxy.url }, 'shop')).toEqual([]);
    // Only a probe whose script has run sends DEL.
    expect(commands).toEqual(['del']);
  });

  describe('of a proxy that does not know INFO', () => {
    it.each([
      ["-ERR unknown command 'info', with args beginning with: ", true, false],
      ["-ERR unknown command 'info', with args beginning with: ", false, false],
      ["-unsupported command 'info'", false, true],
    ])('names a proxy in the error for %s, with enableReadyCheck %s', async (reply, enableReadyCheck, transient) => {
      proxy.filter((direction, chunk) =>
        direction === 'toClient' ? Buffer.from(chunk.toString().replace(INFO_REPLIES, `${reply}\r\n`)) : chunk,
      );
      const message = expect.stringContaining('a proxy that does not support INFO') as unknown;
      expect(await start({ url: proxy.url, connection: { enableReadyCheck } })).toMatchObject([{ message, transient }]);
    });
  });
});

it('names a proxy in the error if the handshake is reset', async () => {
  // An imitation of twemproxy, which sometimes resets the connection instead of closing it.
  const imitation = createServer((socket) => socket.once('data', () => setTimeout(() => socket.resetAndDestroy(), 5)));
  await once(imitation.listen(0, '127.0.0.1'), 'listening');
  const { port } = imitation.address() as AddressInfo;
  const findings = await start({ url: `redis://127.0.0.1:${String(port)}` });
  await once(imitation.close(), 'close');
  const message = expect.stringContaining('a proxy that does not support INFO') as unknown;
  expect(findings).toMatchObject([{ message, transient: true, cause: { message: 'read ECONNRESET' } }]);
});

it('does not blame a proxy for a server that is down', async () => {
  proxy.refuse();
  expect(await start({ url: proxy.url })).toMatchObject([{ message: expect.not.stringContaining('proxy') }]);
});
