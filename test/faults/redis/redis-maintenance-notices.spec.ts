// Imitates Redis Cloud with two proxies for one real server: the configured endpoint, and the node that a notice names.

import * as ioredis from 'ioredis';
import { openRedis, type RedisLockOptions } from '../../../lib/backends/redis/redis.options.js';
import { Locker } from '../../../lib/core/index.js';
import { latency } from '../../support/proxy/latency.toxic.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { RedisCluster } from '../../support/servers/redis-cluster.js';
import { LOCKER, type RedisServer } from '../../support/servers/redis-server.js';

let cluster: RedisCluster;
let endpoint: TcpProxy;
let newNode: TcpProxy;
let locker: Locker;
let client: ioredis.Redis | undefined;

beforeAll(async () => {
  cluster = await RedisCluster.start(1);
}, 300_000);
beforeEach(async () => {
  const [server] = cluster.nodes as [RedisServer];
  endpoint = await TcpProxy.start(server.url);
  newNode = await TcpProxy.start(server.url);
  for (const proxy of [endpoint, newNode]) proxy.add(latency({ latencyMs: 5 }));
  await server.administer(async (admin) => {
    await admin.flushall();
    await admin.config('SET', 'cluster-announce-port', getAddress().port);
  });
});
afterEach(async () => {
  await locker.close();
  client?.disconnect();
  client = undefined;
  await Promise.all([endpoint.close(), newNode.close()]);
});
afterAll(() => cluster.stop());

function getAddress(): { host: string; port: number } {
  const { hostname, port } = new URL(endpoint.url);
  return { host: hostname, port: Number(port) };
}

function open(options: object): void {
  locker = new Locker(openRedis(options as RedisLockOptions, ioredis));
}

/** Sends a notice with the reply to a grant. If the client follows it, the release waits until the client has moved. */
async function announceMove(): Promise<void> {
  const notice = Buffer.from(`>4\r\n+MOVING\r\n:1\r\n:15\r\n+${new URL(newNode.url).host}\r\n`);
  endpoint.filter((direction, chunk) => (direction === 'toServer' ? chunk : Buffer.concat([notice, chunk])));
  await locker.using('during', () => endpoint.filter((_direction, chunk) => chunk));
}

const credentials = (): typeof LOCKER => LOCKER;

it.each<[string, () => object]>([
  ['a URL', () => ({ url: endpoint.url })],
  ['an undefined setting', () => ({ connection: { ...getAddress(), ...LOCKER, maintNotifications: undefined } })],
  [
    'a `client` that disables the notices',
    () => {
      client = new ioredis.Redis(endpoint.url, { maintNotifications: 'disabled' });
      // The test resets its connection.
      client.on('error', () => undefined);
      return { client };
    },
  ],
])('with %s, a lease outlives the node that a notice has named', async (_name, createOptions) => {
  open(createOptions());
  const lease = await locker.acquire('held');
  await announceMove();

  await newNode.close();
  endpoint.cut();
  expect(await lease.release()).toEqual({ released: true });
});

it.each([{}, { maintNotifications: 'auto' }])('logs in with `credentials` after a notice: %j', async (connection) => {
  open({ url: endpoint.url, connection, credentials });
  const lease = await locker.acquire('held');
  await announceMove();

  newNode.cut();
  endpoint.cut();
  expect(await lease.release()).toEqual({ released: true });
});

it('follows a notice if `connection` asks for that', async () => {
  open({ url: endpoint.url, connection: { maintNotifications: 'auto' } });
  const lease = await locker.acquire('held');
  await announceMove();

  await endpoint.close();
  expect(await lease.release()).toEqual({ released: true });
});

it('relies on ioredis to ignore notices in a cluster, whatever `connection` says', async () => {
  const url = endpoint.url.replace('redis', 'redis+cluster');
  open({ url, connection: { maintNotifications: 'auto' }, credentials });
  await locker.using('before', () => undefined);
  await announceMove();
  expect(newNode.acceptedCount).toBe(0);
});
