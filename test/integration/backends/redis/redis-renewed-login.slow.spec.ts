// An imitation of a service with expiring tokens, such as Microsoft Entra ID: a real Redis whose user loses a password, and
// then its connections.
import { once } from 'node:events';
import { Cluster, type Redis } from 'ioredis';
import { Locker } from 'nestjs-locked/core';
import { redis, type RedisTarget } from 'nestjs-locked/redis';
import { createClient } from 'redis';
import { REDIS_DRIVERS, RedisClients } from '../../../support/clients/redis-clients.js';
import { RedisCluster } from '../../../support/servers/redis-cluster.js';
import { type RedisServer, startRedis } from '../../../support/servers/redis-server.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

const USER = 'app';
const IOREDIS_DRIVERS = REDIS_DRIVERS.filter((driver) => driver.startsWith('ioredis'));

let server: RedisServer;
const clients = new RedisClients();
const cleanups: (() => unknown)[] = [];

beforeAll(async () => {
  server = await startRedis();
}, 120_000);

beforeEach(() => issueTokens(server));

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
  await clients.close();
});

afterAll(() => server.stop());

async function issueTokens(target: RedisServer): Promise<void> {
  const tokens = ['>first', '>second', '>third'];
  await target.administer((admin) => admin.acl('SETUSER', USER, 'reset', 'on', ...tokens, '~*', '&*', '+@all'));
}

async function expire(token: string, target = server, user = USER): Promise<void> {
  await target.administer((admin) => admin.acl('SETUSER', user, `<${token}`));
  await target.administer((admin) => admin.client('KILL', 'USER', user));
}

const connect = (driver: string) => clients.connect(driver, `redis://${USER}:first@${server.host}:${server.port}`);

function createLocker(target: RedisTarget): Locker {
  const locker = new Locker(redis(target));
  cleanups.push(() => locker.close({ drain: 0 }));
  return locker;
}

async function startLocker(target: RedisTarget): Promise<Locker> {
  const locker = createLocker(target);
  await expectLocking(locker);
  return locker;
}

async function expectLocking(locker: Locker): Promise<void> {
  expect(await locker.using('order', () => 'done')).toBe('done');
}

/** A call fails if it waits for the connection whose login is refused. */
async function expectRecovery(locker: Locker): Promise<void> {
  await pollUntil('the backend has logged in', () => locker.ping().then(() => true));
  await expectLocking(locker);
}

describe.each(REDIS_DRIVERS)('a client of %s', (driver) => {
  const isIoredis = IOREDIS_DRIVERS.includes(driver);
  const asNodeRedis = (client: Redis) => client as unknown as ReturnType<typeof createClient>;

  const auth = (client: Redis, password: string): Promise<unknown> =>
    isIoredis ? client.auth(USER, password) : asNodeRedis(client).auth({ username: USER, password });

  const send = (client: Redis, name: string, ...args: string[]): Promise<unknown> =>
    isIoredis ? client.call(name, ...args) : asNodeRedis(client).sendCommand([name, ...args]);

  it('keeps a lease and its locking while tokens are renewed with auth()', async () => {
    const client = await connect(driver);
    const locker = await startLocker({ client });
    const lease = await locker.acquire('held');

    for (const [expired, renewed] of [
      ['first', 'second'],
      ['second', 'third'],
    ] as const) {
      await auth(client, renewed);
      await server.administer((admin) => admin.acl('SETUSER', USER, `<${expired}`));
      // The service keeps the connection that has logged in again.
      await send(client, 'CLIENT', 'KILL', 'USER', USER, 'SKIPME', 'yes');
      await expectLocking(locker);
    }

    expect(await lease.release()).toEqual({ released: true });
    expect(client.options.password).toBe('first');
  });

  it.each([
    ['AUTH', [USER, 'second']],
    ['HELLO', [driver.endsWith('6') ? '3' : '2', 'AUTH', USER, 'second']],
  ])('has its raw %s followed', async (name, args) => {
    const client = await connect(driver);
    const locker = await startLocker({ client });

    await send(client, name, ...args);
    await expire('first');
    await expectLocking(locker);
  });

  it('gives its login to a backend that connects only after the first token has expired', async () => {
    const client = await connect(driver);
    await startLocker({ client });

    await auth(client, 'second');
    await server.administer((admin) => admin.acl('SETUSER', USER, '<first'));
    await expect(createLocker({ client }).ping()).resolves.toBeUndefined();
  });

  it('does not have a refused login followed', async () => {
    const client = await connect(driver);
    const locker = await startLocker({ client });

    await expect(auth(client, 'wrong')).rejects.toThrow('WRONGPASS');
    await expire('third');
    await expectLocking(locker);
  });

  it('has the password of its options used while the server refuses the renewed one', async () => {
    const client = await connect(driver);
    const locker = await startLocker({ client });
    await auth(client, 'second');

    await expire('second');
    await expectRecovery(locker);

    await issueTokens(server);
    await expire('first');
    await expectRecovery(locker);
  });

  it('does not have a switch to a restricted user followed', async () => {
    await server.administer((admin) => admin.acl('SETUSER', 'reader', 'reset', 'on', '>read', '~cache:*', '+@read'));
    const client = await connect(driver);
    const locker = await startLocker({ client });

    await auth(client, 'second');
    await send(client, 'AUTH', 'reader', 'read');
    await expire('first');
    await expectLocking(locker);
  });

  it('has a password of the default user followed, although its options name no user', async () => {
    await server.administer((admin) => admin.acl('SETUSER', 'default', '>first', '>second'));
    const client = await clients.connect(driver, `redis://:first@${server.host}:${server.port}`);
    const locker = await startLocker({ client });

    await send(client, 'AUTH', 'default', 'second');
    await expire('first', server, 'default');
    await expectLocking(locker);
  });
});

describe.each(IOREDIS_DRIVERS)('a client of %s', (driver) => {
  it('has a login followed that is still on its way when the backend is created', async () => {
    const client = await connect(driver);
    const login = client.auth(USER, 'second');
    const locker = await startLocker({ client });

    await login;
    await expire('first');
    await expectLocking(locker);
  });

  it('does not have the first token followed, which it repeats after a reconnect', async () => {
    const client = await connect(driver);
    const locker = await startLocker({ client });
    await client.auth(USER, 'second');

    client.disconnect(true);
    await once(client, 'ready');
    await expire('first');
    await expectLocking(locker);
  });

  it('has a password followed that is assigned after auth()', async () => {
    const client = await connect(driver);
    const locker = await startLocker({ client });

    await client.auth(USER, 'second');
    client.options.password = 'third';
    await expire('second');
    await expectLocking(locker);
  });
});

it('prefers the credentials provider of node-redis to an older auth()', async () => {
  let password = 'first';
  const client = createClient({
    url: `redis://${server.host}:${server.port}`,
    credentialsProvider: {
      type: 'async-credentials-provider',
      credentials: () => Promise.resolve({ username: USER, password }),
    },
  });
  client.on('error', () => undefined);
  await client.connect();
  cleanups.push(() => client.destroy());
  const locker = await startLocker({ client });

  await client.auth({ username: USER, password: 'second' });
  password = 'third';
  await expire('second');
  await expectLocking(locker);
});

it('follows auth() on the nodes of a cluster', async () => {
  const cluster = await RedisCluster.start(1);
  cleanups.push(() => cluster.stop());
  const [node] = cluster.nodes as [RedisServer];
  await issueTokens(node);
  const client = new Cluster([{ host: node.host, port: node.port }], {
    redisOptions: { username: USER, password: 'first' },
  });
  client.on('error', () => undefined);
  cleanups.push(() => client.disconnect());
  await once(client, 'ready');
  const locker = await startLocker({ client });

  await Promise.all(client.nodes().map((each) => each.auth(USER, 'second')));
  await expire('first', node);
  await expectLocking(locker);

  const listSubscribers = () => node.administer((admin) => admin.client('LIST', 'TYPE', 'PUBSUB'));
  await pollUntil('the subscriber has logged in', async () => String(await listSubscribers()).includes(`user=${USER}`));
}, 60_000);
