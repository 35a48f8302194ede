// How long a request is resent to a demoted master, with the default `operationTimeout` of 2 s.
import { setTimeout } from 'node:timers/promises';
import { redisQuorum } from '../../../lib/backends/redis/index.js';
import { openRedis } from '../../../lib/backends/redis/redis.options.js';
import { type LockBackend, Locker } from '../../../lib/core/index.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { latency } from '../../support/proxy/toxics.js';
import { oneInQuickRun } from '../../support/rounds.js';
import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { DRIVERS } from './sentinel/sentinel.fixture.js';

const REPLICA_ERROR = { code: 'LOCK_BACKEND', transient: true, message: expect.stringContaining('read-only replica') };

let old: RedisServer;
let other: RedisServer;
let address: TcpProxy;
const cleanups: (() => unknown)[] = [];

async function startServer(): Promise<RedisServer> {
  const server = await startRedis();
  cleanups.push(() => server.stop());
  return server;
}

function createLocker(backend: LockBackend): Locker {
  const locker = new Locker(backend);
  cleanups.push(() => locker.close());
  return locker;
}

/** The new master does not exist, so the server keeps its data. */
async function demote(server: RedisServer): Promise<void> {
  await server.administer((admin) => admin.replicaof('127.0.0.1', '1'));
}

/** Gives the other server a key, as replication would have. */
async function copyKey(key: string): Promise<void> {
  const dump = await old.administer((admin) => admin.dumpBuffer(key));
  await other.administer((admin) => admin.restore(key, 60_000, dump));
}

beforeEach(async () => {
  [old, other] = await Promise.all([startServer(), startServer()]);
  address = await TcpProxy.start(old.url);
  cleanups.push(() => address.close());
}, 120_000);

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

describe.each(oneInQuickRun(1, DRIVERS))('redis: a demoted master, with %s', (_name, driver) => {
  it('serves the calls if the address moves 1.2 s later', async () => {
    const locker = createLocker(openRedis({ url: address.url }, driver));
    const held = await locker.acquire('held');
    await copyKey('lock:held');
    await demote(old);
    const calls = Promise.allSettled([
      // A new lock also waits for the pause after the change of the server.
      locker.acquire('order').then((lease) => lease.release()),
      locker.claim('document', { owner: 'ann', ttl: '1m' }),
      held.release(),
    ]);
    await setTimeout(1_200);
    address.retarget(other.url);
    expect(await calls).toMatchObject([
      { value: { released: true } },
      { value: { claimed: true } },
      { value: { released: true } },
    ]);
    expect(await other.administer((admin) => admin.exists('lock:held'))).toBe(0);
  });

  it.each(oneInQuickRun(2, [0, 40, 130]))('names the replica if the address stays, %i ms away', async (roundTripMs) => {
    await demote(old);
    address.add(latency({ latencyMs: roundTripMs / 2 }));
    const locker = createLocker(openRedis({ url: address.url }, driver));
    await expect(locker.ping()).rejects.toMatchObject(REPLICA_ERROR);
    await expect(locker.tryAcquire('order')).rejects.toMatchObject(REPLICA_ERROR);
  });
});

it('names the replicas of a quorum', async () => {
  const servers = [old, other, await startServer()];
  const locker = createLocker(redisQuorum(servers.map(({ url }) => ({ url }))));
  await locker.ping();
  await Promise.all([demote(old), demote(other)]);
  const nodeFailure = { message: REPLICA_ERROR.message };
  await expect(locker.tryAcquire('order')).rejects.toMatchObject({ cause: { errors: [nodeFailure, nodeFailure] } });
});
