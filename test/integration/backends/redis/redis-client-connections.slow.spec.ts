// The connections that the backend opens from the application's client.
import { once } from 'node:events';
import { jest } from '@jest/globals';
import { Test } from '@nestjs/testing';
import { Redis } from 'ioredis';
import { LockModule, LockService } from 'nestjs-locked';
import { type LockBackend, Locker } from 'nestjs-locked/core';
import { redis, redisQuorum } from 'nestjs-locked/redis';
import { createClient, RESP_TYPES } from 'redis';
import { REDIS_DRIVERS, RedisClients } from '../../../support/clients/redis-clients.js';
import { latency } from '../../../support/proxy/latency.toxic.js';
import { TcpProxy } from '../../../support/proxy/tcp-proxy.js';
import { type RedisServer, startRedis } from '../../../support/servers/redis-server.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

const OTHER_DATABASE = { transient: false, message: expect.stringMatching(/left database 0.*select\(\)/) };

let server: RedisServer;
const clients = new RedisClients();
const cleanups: (() => unknown)[] = [];

beforeAll(async () => {
  server = await startRedis();
}, 120_000);

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
  await clients.close();
  await server.administer((admin) => admin.flushall());
});

afterAll(() => server.stop());

function createLocker(backend: LockBackend): Locker {
  const locker = new Locker(backend);
  cleanups.push(() => locker.close({ drain: 0 }));
  return locker;
}

async function startProxy(url = server.url): Promise<TcpProxy> {
  const proxy = await TcpProxy.start(url);
  cleanups.push(() => proxy.close());
  return proxy;
}

function listKeys(database: number, pattern: string): Promise<string[]> {
  return server.administer(async (admin) => {
    await admin.select(database);
    return await admin.keys(pattern);
  });
}

/** Leaves out the marker of a database check, which a refused call's cleanup may be running at this moment. */
async function listOrderKeys(): Promise<string[]> {
  const keys = await listKeys(0, '*order*');
  return keys.filter((key) => !/:nestjs-locked:[\da-f-]{36}$/.test(key));
}

function countConnections(): Promise<number> {
  return server.administer(async (admin) => String(await admin.client('LIST')).split('user=locker').length - 1);
}

describe.each(REDIS_DRIVERS)('with a client of %s, the backend', (driver) => {
  it("locks in the database of the client's URL, and closes only its own connections", async () => {
    const client = await clients.connect(driver, `${server.url}/2`);
    const locker = createLocker(redis({ client }));

    expect(await locker.using('order', () => listKeys(2, 'lock:*'))).toEqual(['lock:order']);
    await pollUntil('the backend has two connections', async () => (await countConnections()) === 3);
    await locker.close();

    await pollUntil('only the client is connected', async () => (await countConnections()) === 1);
    expect(await client.ping()).toBe('PONG');
  });

  it('locks without connecting the client', async () => {
    const locker = createLocker(redis({ client: clients.create(driver, server.url) }));

    expect(await locker.using('order', () => 'done')).toBe('done');
    await locker.close();

    await pollUntil('nothing is connected', async () => (await countConnections()) === 0);
  });

  it('releases a lock after the client has been closed', async () => {
    const locker = createLocker(redis({ client: await clients.connect(driver, server.url) }));

    await locker.using('order', () => clients.close());

    expect(await listKeys(0, 'lock:*')).toEqual([]);
  });

  it('fails at startup after an earlier select()', async () => {
    const client = await clients.connect(driver, server.url);
    await client.select(2);

    await expect(createLocker(redis({ client })).ping()).rejects.toMatchObject(OTHER_DATABASE);
    await pollUntil('the markers are deleted', async () => (await listKeys(0, '*')).length === 0);
  });

  it('refuses locks and marks from a later select() on, until the client has returned', async () => {
    const client = await clients.connect(driver, server.url);
    const locker = createLocker(redis({ client }));
    await locker.ping();

    void client.select(2);
    await expect(locker.tryAcquire('order')).rejects.toMatchObject(OTHER_DATABASE);
    await expect(locker.backend.marks?.replace('order', undefined, 'done')).rejects.toMatchObject(OTHER_DATABASE);
    expect(await listOrderKeys()).toEqual([]);

    await client.select(0);
    expect(await locker.using('order', () => 'done')).toBe('done');
  });

  it("refuses locks after a select() in a provider's onModuleInit()", async () => {
    const client = await clients.connect(driver, server.url);
    const module = await Test.createTestingModule({
      imports: [LockModule.forRoot({ backend: redis({ client }) })],
      providers: [{ provide: 'cache', useValue: { onModuleInit: () => client.select(2) } }],
    }).compile();
    cleanups.push(() => module.close());

    const startAndLock = async () => (await module.init()).get(LockService).tryAcquire('order');

    await expect(startAndLock()).rejects.toMatchObject(OTHER_DATABASE);
    expect(await listOrderKeys()).toEqual([]);
  });

  it.each(['connect', 'ready'])('waits for a select() in a `%s` listener, even if it connects first', async (event) => {
    const client = clients.create(driver, server.url);
    client.on(event, () => void client.select(2));
    const locker = createLocker(redis({ client }));

    const result = locker.tryAcquire('order').catch((error: unknown) => error);
    await pollUntil('the backend is connected', async () => (await countConnections()) > 0);
    // The backend itself connects a lazy ioredis client that has such a listener.
    if (driver.startsWith('node-redis')) await client.connect();

    expect(await result).toMatchObject(OTHER_DATABASE);
    expect(await listOrderKeys()).toEqual([]);
  });

  it('resends a request whose connection is lost', async () => {
    const proxy = await startProxy();
    const locker = createLocker(redis({ client: await clients.connect(driver, proxy.url) }));
    await locker.ping();

    const dropped = proxy.dropNextReply((chunk) => chunk.includes('lock:order'));

    expect(await locker.using('order', { wait: 0 }, () => 'done')).toBe('done');
    await dropped;
  });

  it('names a wrong password', async () => {
    const url = Object.assign(new URL(server.url), { password: 'wrong' }).href;
    const locker = createLocker(redis({ client: clients.create(driver, url) }));

    await expect(locker.ping()).rejects.toMatchObject({
      transient: false,
      message: expect.stringContaining('rejected the credentials'),
    });
  });
});

// Later versions of node-redis ignore such a password themselves.
it.each(['ioredis 5', 'ioredis 6', 'node-redis 4'])('follows a password that is assigned to %s', async (driver) => {
  const setPassword = (password: string) =>
    server.administer((admin) => admin.acl('SETUSER', 'rotated', 'reset', 'on', `>${password}`, '~*', '&*', '+@all'));
  await setPassword('old');
  const client = clients.create(driver, `redis://rotated:old@${server.host}:${server.port}`);
  const locker = createLocker(redis({ client }));
  await locker.ping();

  await setPassword('new');
  client.options.password = 'new';
  await server.administer((admin) => admin.client('KILL', 'USER', 'rotated'));

  expect(await locker.using('order', () => 'done')).toBe('done');
});

it('gives no vote to the node of a quorum whose client has left its database', async () => {
  const proxies = await Promise.all([startProxy(), startProxy(), startProxy()]);
  const members = await Promise.all(proxies.map(({ url }) => clients.connect('ioredis 5', url)));
  await Promise.all(members.map((client) => client.select(2)));
  const locker = createLocker(redisQuorum(members.map((client) => ({ client }))));

  await expect(locker.tryAcquire('order')).rejects.toMatchObject({ code: 'LOCK_BACKEND' });
  expect(await listOrderKeys()).toEqual([]);
});

describe('an ioredis client', () => {
  it('keeps its `keyPrefix`, but not its settings for commands', async () => {
    const proxy = await startProxy(server.adminUrl);
    const client = new Redis(proxy.url, { keyPrefix: 'app:', stringNumbers: true, enableOfflineQueue: false });
    cleanups.push(() => client.disconnect());
    await once(client, 'ready');
    client.options.commandTimeout = 1;
    proxy.add(latency({ latencyMs: 10 }));
    const locker = createLocker(redis({ client }));

    expect(await locker.using('order', () => listKeys(0, '*:lock:order'))).toEqual(['app:lock:order']);
  });

  it('may be in a transaction', async () => {
    const client = await clients.connect('ioredis 5', server.adminUrl);
    await client.multi({ pipeline: false });

    expect(await createLocker(redis({ client })).using('order', () => 'done')).toBe('done');
    expect(await client.exec()).toEqual([]);
  });

  it.each<[string, (client: Redis) => Redis]>([
    ['loses the `keyPrefix`', () => new Redis(server.adminUrl)],
    ['returns the client itself', (client) => client],
  ])('is refused if its duplicate() %s', async (_, duplicate) => {
    const client = new Redis(server.adminUrl, { keyPrefix: 'app:' });
    cleanups.push(() => client.disconnect());
    client.duplicate = () => duplicate(client);

    await expect(createLocker(redis({ client })).ping()).rejects.toThrow('has a duplicate() that');
    expect(await client.ping()).toBe('PONG');
  });
});

describe('a node-redis client', () => {
  it('keeps its credentials provider, and no subscription to it outlives a connection', async () => {
    const { username, password, host } = new URL(server.url);
    let subscriptions = 0;
    const client = createClient({
      url: `redis://${host}`,
      commandOptions: { typeMapping: { [RESP_TYPES.BLOB_STRING]: Buffer } },
      credentialsProvider: {
        type: 'streaming-credentials-provider',
        onReAuthenticationError: () => undefined,
        subscribe: () => {
          subscriptions++;
          const credentials = { username, password: decodeURIComponent(password) };
          return Promise.resolve([credentials, { dispose: () => (subscriptions -= 1) }]);
        },
      },
    });
    const locker = createLocker(redis({ client }));
    await locker.ping();

    await server.administer((admin) => admin.client('KILL', 'USER', username));
    expect(await locker.using('order', () => 'done')).toBe('done');
    await locker.close();

    expect(subscriptions).toBe(0);
  });
});

describe('a SELECT during the check of a node-redis client', () => {
  async function connectAndLeaveDatabase() {
    const client = await createClient({ url: server.url }).connect();
    cleanups.push(() => client.destroy());
    const locker = createLocker(redis({ client }));
    await locker.ping();
    await client.select(2);
    return { client, locker, sendCommand: client.sendCommand.bind(client) };
  }

  it('allows the lock if it returns the client to its database', async () => {
    const { client, locker, sendCommand } = await connectAndLeaveDatabase();
    jest.spyOn(client, 'sendCommand').mockImplementationOnce(async (command) => {
      const reply = await sendCommand(command);
      expect([command[0], reply]).toEqual(['GET', null]);
      await client.select(0);
      return reply;
    });

    expect(await locker.using('order', () => 'done')).toBe('done');
  });

  it('does not delay the refusal if every check meets another one', async () => {
    const { client, locker, sendCommand } = await connectAndLeaveDatabase();
    jest.spyOn(client, 'sendCommand').mockImplementation(async (command) => {
      if (command[0] === 'GET') await client.select(3);
      return await sendCommand(command);
    });

    await expect(locker.tryAcquire('order')).rejects.toMatchObject(OTHER_DATABASE);
  });
});
