// A restarted Redis estimates that it needs over 10 s to load its data, and then finishes early.
import { Cluster, Redis } from 'ioredis';
import type { LockBackend } from 'nestjs-locked/core';
import { redis, redisQuorum } from 'nestjs-locked/redis';
import { RedisClients } from '../../support/clients/redis-clients.js';
import { RedisCluster } from '../../support/servers/redis-cluster.js';
import { LOCKER, type RedisServer } from '../../support/servers/redis-server.js';
import { SentinelServer } from '../../support/servers/sentinel-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { readLock, type Setup, STOCK, withSetup } from './restore-setup.js';

/** The server needs 20 ms for each key, and answers requests between two keys of 1 kB. */
const SLOW_LOADING = {
  ...STOCK,
  rdbcompression: 'no',
  'key-load-delay': '20000',
  'loading-process-events-interval-bytes': '1024',
};
/** The hash tag puts these keys on the lock's server in a cluster. */
const FILLER = Object.fromEntries(
  Array.from({ length: 3_000 }, (_, index) => [`{lock:key}${index}`, 'x'.repeat(1_024)]),
);

/** The backend warns about the restart. */
const QUIET = { onWarning: (): void => undefined };

interface Deployment {
  readonly backend: LockBackend;
  /** The servers that restart. The lease cannot be renewed without them. */
  readonly servers: readonly RedisServer[];
}

type Deploy = (setup: Setup) => Promise<Deployment>;

async function deployServer(setup: Setup): Promise<Deployment> {
  const server = await setup.server(SLOW_LOADING);
  return { backend: redis({ url: server.url, ...QUIET }), servers: [server] };
}

async function deployWithClient(setup: Setup, driver: string): Promise<Deployment> {
  const server = await setup.server(SLOW_LOADING);
  const clients = new RedisClients();
  setup.cleanups.push(() => clients.close());
  return { backend: redis({ client: await clients.connect(driver, server.url), ...QUIET }), servers: [server] };
}

async function deploySentinel(setup: Setup): Promise<Deployment> {
  const master = await setup.server(SLOW_LOADING);
  const sentinel = await SentinelServer.start();
  setup.cleanups.push(() => sentinel.stop());
  await sentinel.watch('locks', master, 30_000);

  const connection = { ...LOCKER, sentinels: [{ host: sentinel.host, port: sentinel.port }], name: 'locks' };
  return { backend: redis({ connection, ...QUIET }), servers: [master] };
}

async function deployCluster(setup: Setup, target: 'url' | 'client'): Promise<Deployment> {
  const cluster = await RedisCluster.start(2, SLOW_LOADING);
  setup.cleanups.push(() => cluster.stop());
  const servers = [await cluster.getSlotOwner(await cluster.getSlot('lock:key'))];
  if (target === 'url') return { backend: redis({ url: cluster.url, ...QUIET }), servers };

  const nodes = cluster.nodes.map(({ host, port }) => ({ host, port }));
  const client = new Cluster(nodes, { redisOptions: LOCKER, lazyConnect: true });
  return { backend: redis({ client, ...QUIET }), servers };
}

async function deployQuorum(setup: Setup): Promise<Deployment> {
  const servers = await Promise.all([1, 2, 3].map(() => setup.server(SLOW_LOADING)));
  const targets = servers.map(({ url }) => ({ url }));
  return { backend: redisQuorum(targets, QUIET), servers };
}

const readNumber = (text: string, label: string): number => Number(new RegExp(`${label}(\\d+)`).exec(text)?.[1]);

/** Until the second in which loading began has passed, Redis estimates 1 s. So each client must have asked after that. */
async function hasSentLongEstimate(admin: Redis): Promise<boolean> {
  const info = await admin.info();
  const loadingSeconds =
    Math.floor(readNumber(info, 'server_time_usec:') / 1e6) - readNumber(info, 'loading_start_time:');

  const clients = String(await admin.client('LIST')).split('\n');
  const waiting = clients.filter((line) => line.includes(' cmd=info ') && line.includes(` user=${LOCKER.username} `));
  return waiting.length > 0 && waiting.every((line) => readNumber(line, ' idle=') < loadingSeconds);
}

async function restartWithLongEstimate(server: RedisServer): Promise<void> {
  await server.kill();
  const options = { enableReadyCheck: false, retryStrategy: () => 20, maxRetriesPerRequest: null };
  const admin = new Redis(server.adminUrl, options);
  // The server refuses connections until it has started.
  admin.on('error', () => undefined);

  const finishEarly = async (): Promise<void> => {
    await pollUntil('the driver has received a long estimate', () => hasSentLongEstimate(admin));
    const [, estimate] = /loading_eta_seconds:(\d+)/.exec(await admin.info('persistence')) ?? [];
    expect(Number(estimate)).toBeGreaterThan(10);
    await admin.config('SET', 'key-load-delay', 0);
  };

  try {
    await Promise.all([server.restart('kept'), finishEarly()]);
  } finally {
    admin.disconnect();
  }
}

const readExpiry = (server: RedisServer): Promise<number> =>
  server.administer((admin) => admin.pexpiretime('lock:key'));

it.each<[string, Deploy]>([
  ['one server', deployServer],
  ['a client of ioredis 5', (setup) => deployWithClient(setup, 'ioredis 5')],
  ['a client of ioredis 6', (setup) => deployWithClient(setup, 'ioredis 6')],
  ['Sentinel', deploySentinel],
  ['a cluster', (setup) => deployCluster(setup, 'url')],
  ['a cluster client', (setup) => deployCluster(setup, 'client')],
  ['a quorum', deployQuorum],
])(
  'keeps a lease if Redis loads its data sooner than it has estimated, with %s',
  (_, deploy) =>
    withSetup(async (setup) => {
      const { backend, servers } = await deploy(setup);
      for (const server of servers) await server.administer((admin) => admin.mset(FILLER));
      const lease = await (await setup.locker(backend)).acquire('key');

      for (const server of servers) {
        await pollUntil('the server has the lock', async () => (await readLock(server)) !== null);
        await server.administer((admin) => admin.save());
      }

      const expiry = Math.max(...(await Promise.all(servers.map(readExpiry))));
      await Promise.all(servers.map(restartWithLongEstimate));

      const isRenewed = async () => Math.min(...(await Promise.all(servers.map(readExpiry)))) > expiry;
      await pollUntil('the lease is renewed or lost', async () => lease.signal.aborted || (await isRenewed()));
      expect(lease.signal.reason).toBeUndefined();
      expect(await lease.release()).toEqual({ released: true });
    })(),
  60_000,
);
