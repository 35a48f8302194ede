// What holders and callers see when Redis comes back without their locks. The tests mostly wait, so they run concurrently.
import { setTimeout as sleep } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { postponeWhenBusy } from 'nestjs-locked';
import { type Hold, type Lease, type LockBackend, Locker, type LockerOptions } from 'nestjs-locked/core';
import { redis, redisQuorum } from 'nestjs-locked/redis';
import { Gate } from '../../support/gate.js';
import { TcpProxy } from '../../support/proxy/tcp-proxy.js';
import { startClusterReplica } from '../../support/servers/cluster-replica.js';
import { RedisCluster } from '../../support/servers/redis-cluster.js';
import { RedisSentinel } from '../../support/servers/redis-sentinel.js';
import { ADMIN, type RedisConfig, type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { untilLost } from '../../support/until-lost.js';
import { untilPinged } from './until-pinged.js';

jest.setTimeout(90_000);

const STOCK = { appendonly: 'no' };
const REPLICATED = { ...STOCK, masterauth: ADMIN.password, 'repl-diskless-sync-delay': '0' };
const LONG_LEASE = { lease: '10m' } as const;
const PAUSE_MS = 10_000;
const SHORT_PAUSE_MS = 1_000;
const PAUSE = { code: 'LOCK_BACKEND', message: expect.stringContaining('has restarted') as unknown };
const TAKEN = { code: 'LOCK_LOST', reason: 'taken' };

/** The servers, proxies and Lockers of one test. */
class Setup {
  readonly cleanups: (() => unknown)[] = [];
  readonly warnings: string[] = [];

  async server(config: RedisConfig = STOCK): Promise<RedisServer> {
    const server = await startRedis({ config });
    this.cleanups.push(() => server.stop());
    return server;
  }

  async proxy({ url }: RedisServer): Promise<TcpProxy> {
    const proxy = await TcpProxy.start(url);
    this.cleanups.push(() => proxy.close());
    return proxy;
  }

  async replica(master: { host: string; port: number }): Promise<RedisServer> {
    const replica = await this.server({ ...REPLICATED, replicaof: `${master.host} ${master.port}` });
    const isLinked = () => replica.administer(async (admin) => (await admin.info()).includes('master_link_status:up'));
    await pollUntil('the replica is linked', isLinked);
    return replica;
  }

  /** Returns a Locker that has reached its server. */
  async locker(target: { url: string } | LockBackend, options: LockerOptions = {}): Promise<Locker> {
    const onWarning = (message: string): void => void this.warnings.push(message);
    const locker = new Locker('url' in target ? redis({ url: target.url, onWarning }) : target, options);
    this.cleanups.push(() => locker.close({ drain: 0 }));
    await locker.ping();
    return locker;
  }
}

function withSetup(body: (setup: Setup) => Promise<void>): () => Promise<void> {
  return async () => {
    const setup = new Setup();

    try {
      await body(setup);
    } finally {
      for (const cleanup of setup.cleanups.reverse()) await cleanup();
    }
  };
}

const readLock = (server: RedisServer, key = 'key'): Promise<string | null> =>
  server.administer((admin) => admin.get(`lock:${key}`));

async function expectRestored(server: RedisServer, lease: Lease): Promise<void> {
  const isStored = async () => (await readLock(server, lease.key))?.startsWith(`${lease.token}.`) === true;
  await pollUntil(
    'the lock is restored',
    async () => lease.state === 'lost' || ((await isStored()) && lease.state === 'held'),
  );
  expect(lease.state).toBe('held');
}

async function expectLost(server: RedisServer, lease: Lease): Promise<void> {
  const isStored = async () => (await readLock(server, lease.key)) !== null && lease.state === 'held';
  await pollUntil('the lease is lost or restored', async () => lease.state === 'lost' || (await isStored()));
  expect(lease.signal.reason).toMatchObject(TAKEN);
}

/** Resolves with the first refusal that the pause causes. Until the process has reconnected, the errors differ. */
async function expectPause(locker: Locker, key = 'free'): Promise<unknown> {
  for (;;) {
    const error = await locker.using(key, { wait: 0 }, () => new Error('Granted.')).catch((reason: unknown) => reason);
    expect(error).toMatchObject({ code: 'LOCK_BACKEND' });
    if (String(error).includes('has restarted')) return error;
  }
}

/** The first refusal comes right after the process has found the new server, so it names nearly the whole pause. */
async function expectShortPause(locker: Locker, key = 'free'): Promise<void> {
  const [, remainingMs] = /another (\d+) ms/.exec(String(await expectPause(locker, key))) ?? [];
  expect(Number(remainingMs)).toBeLessThanOrEqual(SHORT_PAUSE_MS);
  await locker.using(key, () => undefined);
}

it.concurrent(
  'a free lock takes one request, and one for its release',
  withSetup(async (setup) => {
    const network = await setup.proxy(await setup.server());
    const locker = await setup.locker(network);
    await locker.using('first', () => undefined);

    let traffic = '';
    network.filter((direction, chunk) => {
      if (direction === 'toServer') traffic += chunk.toString();
      return chunk;
    });
    await locker.using('key', () => undefined);
    const commands = [...traffic.matchAll(/^\*\d+\r\n\$\d+\r\n(\w+)/gm)].map(([, name]) => name);
    // The test of the subscription runs in the background.
    expect(commands.filter((name) => name !== 'publish')).toEqual(['evalsha', 'evalsha']);
  }),
);

describe('a restart without the data', () => {
  it.concurrent(
    'keeps a holder although the driver resends the request of another process first',
    withSetup(async (setup) => {
      // The driver resends only after a short outage, so a second server stands for the restarted one.
      const [server, restarted] = [await setup.server(), await setup.server()];
      const [holderNetwork, otherNetwork] = [await setup.proxy(server), await setup.proxy(server)];
      const holder = await setup.locker(holderNetwork);
      const other = await setup.locker(otherNetwork, { operationTimeout: '8s' });
      const lease = await holder.acquire('key', LONG_LEASE);
      await untilPinged(server);

      const sent = new Gate();
      otherNetwork.filter((direction, chunk) => {
        if (direction !== 'toServer' || !chunk.includes('acquire')) return chunk;
        otherNetwork.filter((_, later) => later);
        sent.open();
        return Buffer.alloc(0);
      });
      const refused = other.tryAcquire('key').catch((error: unknown) => error);
      await sent.opened;
      otherNetwork.retarget(restarted.url);
      otherNetwork.cut();
      expect(await refused).toMatchObject(PAUSE);

      holderNetwork.retarget(restarted.url);
      holderNetwork.cut();
      await expectRestored(restarted, lease);
    }),
  );

  it.concurrent(
    'keeps an idle holder, and delays new locks with one warning',
    withSetup(async (setup) => {
      const server = await setup.server();
      const [holder, other] = [await setup.locker(server), await setup.locker(server)];
      const lease = await holder.acquire('key', LONG_LEASE);
      // Only its pings keep the last contact of the holder younger than the pause.
      await expect(other.acquire('key', { wait: PAUSE_MS + 500 })).rejects.toMatchObject({ code: 'LOCK_TIMEOUT' });

      const restartedAt = performance.now();
      await server.restart('lost');
      await expectRestored(server, lease);
      await expectPause(other);
      const fallbacks = { wait: 300, onBusy: () => 'busy', onUnavailable: () => 'unavailable' };
      expect(await other.using('free', fallbacks, () => 'granted')).toBe('unavailable');

      await other.using('free', { lease: '1s' }, () => undefined);
      expect(performance.now() - restartedAt).toBeGreaterThan(PAUSE_MS);
      expect(await other.tryAcquire('key')).toBeFalsy();
      expect(await lease.release()).toEqual({ released: true });
      expect(await other.using('key', ({ token }) => token)).toBeGreaterThan(lease.token);
      expect(setup.warnings).toEqual([PAUSE.message]);
    }),
  );

  it.concurrent(
    'gives onUnavailable to a call that was already in the queue',
    withSetup(async (setup) => {
      const server = await setup.server();
      const [holder, other] = [await setup.locker(server), await setup.locker(server)];
      await holder.acquire('key', LONG_LEASE);
      const fallbacks = {
        ...LONG_LEASE,
        wait: '8s',
        onBusy: () => 'busy',
        onUnavailable: () => 'unavailable',
      } as const;
      const result = other.using('key', fallbacks, () => 'granted');
      const isQueued = () =>
        server.administer(async (admin) => (await admin.exists('nestjs-locked:queue{lock:key}')) === 1);
      await pollUntil('the call is in the queue', isQueued);

      await server.restart('lost');
      expect(await result).toBe('unavailable');
    }),
  );

  it.concurrent(
    'postpones a BullMQ job during the pause, but not in an outage',
    withSetup(async (setup) => {
      const server = await setup.server();
      const locker = await setup.locker(server);
      const { wait, onUnavailable } = postponeWhenBusy();
      const job = { moveToDelayed: () => Promise.resolve() };
      const run = () => locker.using('free', { wait, onUnavailable: (error) => onUnavailable(error, job) }, () => 1);

      await server.kill();
      await expect(run()).rejects.toMatchObject({ code: 'LOCK_BACKEND' });
      await server.restart('lost');
      await expectPause(locker);
      await expect(run()).rejects.toMatchObject({ name: 'DelayedError' });
    }),
  );

  it.concurrent(
    'keeps a holder between two renewals, although the server had a replica',
    withSetup(async (setup) => {
      const [master, successor] = [await setup.server(REPLICATED), await setup.server()];
      await setup.replica(master);
      const network = await setup.proxy(master);
      const lease = await (await setup.locker(network)).acquire('key');
      // The grant is then too old for a restore, and no renewal is due.
      await sleep(SHORT_PAUSE_MS + 200);

      network.retarget(successor.url);
      network.cut();
      await expectRestored(successor, lease);
    }),
  );

  it.concurrent(
    'is noticed without the ready check',
    withSetup(async (setup) => {
      const server = await setup.server();
      const locker = await setup.locker(redis({ url: server.url, connection: { enableReadyCheck: false } }));
      const lease = await locker.acquire('key', LONG_LEASE);
      await untilPinged(server);
      await server.restart('lost');
      await expectRestored(server, lease);
      await expectPause(locker);
    }),
  );

  it.concurrent(
    'keeps the holders of permits, and their limit',
    withSetup(async (setup) => {
      const server = await setup.server();
      const options = { ...LONG_LEASE, permits: 2 };
      const holders = [await setup.locker(server), await setup.locker(server)];
      const leases = await Promise.all(holders.map((holder) => holder.acquire('key', options)));
      await untilPinged(server);

      await server.restart('lost');
      const newcomer = await setup.locker(server);
      await pollUntil('both are restored', async () => (await newcomer.backend.inspect?.('key'))?.length === 2);
      expect(await newcomer.tryAcquire('key', options)).toBeFalsy();
      for (const lease of leases) expect(await lease.release()).toEqual({ released: true });
    }),
  );

  it.concurrent(
    'replaces the released lock that a snapshot contains',
    withSetup(async (setup) => {
      const server = await setup.server();
      const locker = await setup.locker(server);
      await locker.using('key', LONG_LEASE, () => server.administer((admin) => admin.save()));
      const lease = await locker.acquire('key', LONG_LEASE);
      await untilPinged(server);
      await server.restart('kept');
      await expectRestored(server, lease);
    }),
  );

  it.concurrent(
    'does not use the grant for a request that the driver has resent',
    withSetup(async (setup) => {
      const [server, successor] = [await setup.server(), await setup.server()];
      const network = await setup.proxy(server);
      const locker = await setup.locker(network);
      network.filter((direction, chunk) => {
        if (direction === 'toServer' && chunk.includes('lock:free') && network.closedCount === 0) {
          network.retarget(successor.url);
          network.cut();
        }

        return chunk;
      });
      await expectPause(locker);
      expect(await readLock(successor, 'free')).toBeNull();
    }),
  );
});

describe('the pause is short', () => {
  it.concurrent(
    'with an append-only file',
    withSetup(async (setup) => {
      const server = await setup.server({ appendonly: 'yes' });
      const locker = await setup.locker(server);
      await server.restart('kept');
      await expectShortPause(locker);
    }),
  );

  for (const signal of ['SIGKILL', 'SIGSTOP'] as const) {
    it.concurrent(
      `after a Sentinel has replaced a master that got ${signal}`,
      withSetup(async (setup) => {
        const sentinel = await RedisSentinel.start();
        setup.cleanups.push(() => sentinel.stop());
        for (const server of sentinel.servers)
          await server.administer((admin) => admin.config('SET', 'appendonly', 'no'));
        const locker = await setup.locker(sentinel);

        const master = await sentinel.master();
        if (signal === 'SIGKILL') await master.kill();
        else master.signal(signal);
        await Promise.all([sentinel.failOver(signal), expectShortPause(locker)]);
      }),
    );

    it.concurrent(
      `after a cluster has replaced a master that got ${signal}`,
      withSetup(async (setup) => {
        const cluster = await RedisCluster.start(3, STOCK);
        setup.cleanups.push(() => cluster.stop());
        const master = await cluster.getSlotOwner(await cluster.getSlot('lock:free'));
        const replica = await startClusterReplica(cluster, master);
        setup.cleanups.push(() => replica.stop());
        const locker = await setup.locker(cluster);
        await locker.using('free', () => undefined);

        if (signal === 'SIGKILL') await master.kill();
        else master.signal(signal);
        await expectShortPause(locker);
      }),
    );
  }

  it.concurrent(
    'after a replica has taken over, which gets the lock that it has missed',
    withSetup(async (setup) => {
      const master = await setup.server(REPLICATED);
      const network = await setup.proxy(master);
      const replica = await setup.replica(master);
      const locker = await setup.locker(network);
      await replica.administer((admin) => admin.replicaof('NO', 'ONE'));

      const lease = await locker.acquire('key', LONG_LEASE);
      network.retarget(replica.url);
      network.cut();
      await expectShortPause(locker);
      await expectRestored(replica, lease);
    }),
  );
});

describe('a lock is not restored', () => {
  for (const options of [{}, { permits: 1 }]) {
    it.concurrent(
      `after a new process has held and released it, with ${JSON.stringify(options)}`,
      withSetup(async (setup) => {
        const server = await setup.server();
        const network = await setup.proxy(server);
        const lease = await (await setup.locker(network)).acquire('key', { ...LONG_LEASE, ...options });
        await untilPinged(server);

        network.refuse();
        await server.restart('lost');
        await (await setup.locker(server)).using('key', options, () => undefined);
        await network.heal();
        expect(await untilLost(lease)).toMatchObject(TAKEN);
        expect(await readLock(server)).toBeNull();
      }),
    );
  }

  for (const options of [{}, { permits: 1 }, { mode: 'shared' as const }]) {
    for (const order of ['before', 'after']) {
      it.concurrent(
        `if the old master granted it ${order} the promoted replica granted the key, with ${JSON.stringify(options)}`,
        withSetup(async (setup) => {
          const master = await setup.server(REPLICATED);
          const [network, replica] = [await setup.proxy(master), await setup.replica(master)];
          const holder = await setup.locker(network);
          await replica.administer((admin) => admin.replicaof('NO', 'ONE'));
          const other = await setup.locker(replica);

          const acquire = () => holder.acquire('key', { lease: '6s', ...options });
          const earlyLease = order === 'before' ? await acquire() : undefined;
          const lease = await other.using('key', async () => earlyLease ?? (await acquire()));
          // The holder moves right after a renewal, so that its last contact is young.
          let previousTtl = Infinity;
          await pollUntil('the holder has renewed', async () => {
            const ttl = await master.administer((admin) => admin.pttl('lock:key'));
            const hasRisen = ttl > previousTtl;
            previousTtl = ttl;
            return hasRisen;
          });
          network.retarget(replica.url);
          network.cut();
          await expectLost(replica, lease);
        }),
      );
    }
  }

  for (const order of ['before', 'after']) {
    it.concurrent(
      `after an unseen failover to a replica that lost its link, and had attached ${order} the holder connected`,
      withSetup(async (setup) => {
        const master = await setup.server(REPLICATED);
        const [network, otherNetwork] = [await setup.proxy(master), await setup.proxy(master)];
        const other = await setup.locker(otherNetwork);
        const earlyHolder = order === 'after' ? await setup.locker(network) : undefined;
        const replica = await setup.replica(master);
        await replica.administer((admin) => admin.replicaof('NO', 'ONE'));
        const lease = await (earlyHolder ?? (await setup.locker(network))).acquire('key', LONG_LEASE);
        // This gives the holder time for a ping.
        await expect(other.acquire('key', { wait: '1s' })).rejects.toMatchObject({ code: 'LOCK_TIMEOUT' });

        network.refuse();
        network.cut();
        otherNetwork.retarget(replica.url);
        otherNetwork.cut();
        await expectShortPause(other, 'key');
        const successor = await setup.server();
        network.retarget(successor.url);
        await network.heal();
        await expectLost(successor, lease);
      }),
    );
  }

  it.concurrent(
    'after a second restart has erased the trace of another holder',
    withSetup(async (setup) => {
      const server = await setup.server();
      const network = await setup.proxy(server);
      const other = await setup.locker(server);
      const lease = await (await setup.locker(network)).acquire('key', LONG_LEASE);
      await untilPinged(server);

      network.refuse();
      await server.restart('lost');
      await expectPause(other);
      await other.using('key', { lease: '1s' }, () => undefined);
      await server.restart('lost');
      await network.heal();
      expect(await untilLost(lease)).toMatchObject(TAKEN);
      expect(await readLock(server)).toBeNull();
    }),
  );

  it.concurrent(
    'after it was deleted from the same server',
    withSetup(async (setup) => {
      const server = await setup.server();
      const network = await setup.proxy(server);
      const lease = await (await setup.locker(network)).acquire('key', { lease: '6s' });
      await server.administer((admin) => admin.flushdb());
      network.cut();
      expect(await untilLost(lease)).toMatchObject(TAKEN);
    }),
  );

  it.concurrent(
    'after it was deleted, which its holder notices long before the next renewal',
    withSetup(async (setup) => {
      const server = await setup.server();
      const [holder, other] = [await setup.locker(server), await setup.locker(server)];
      const lease = await holder.acquire('key', LONG_LEASE);
      await server.administer((admin) => admin.flushdb());
      await other.using('key', () => undefined);
      // No renewal is due for minutes. A restart before it would erase the trace of the other holder.
      await pollUntil('the holder is told', () => Promise.resolve(lease.state === 'lost'));
      expect(lease.signal.reason).toMatchObject(TAKEN);
    }),
  );

  it.concurrent(
    'after it was released or revoked',
    withSetup(async (setup) => {
      const server = await setup.server();
      const locker = await setup.locker(server);
      const [released, revoked] = [
        await locker.acquire('released', LONG_LEASE),
        await locker.acquire('key', LONG_LEASE),
      ];
      const witness = await locker.acquire('witness', LONG_LEASE);
      await locker.revoke('key', { token: revoked.token, reason: 'test' });
      await untilPinged(server);

      await server.kill();
      await released.release().catch(() => undefined);
      await server.restart('lost');
      await expectRestored(server, witness);
      expect([await readLock(server, 'released'), await readLock(server)]).toEqual([null, null]);
    }),
  );

  it.concurrent(
    'if its lease ends while the renewal is on the way',
    withSetup(async (setup) => {
      const server = await setup.server();
      const backend = redis({ url: server.url });
      await setup.locker(backend);
      const { signal } = new AbortController();
      const request = { key: 'key', owner: 'owner', leaseMs: 60_000, turns: 1, mode: 'exclusive' as const };
      const hold = (await backend.acquire({ ...request, mayWait: false, signal })) as Hold;

      let isActive = true;
      const renewal = new Promise((resolve) => {
        const suspected = (): void => {
          resolve(hold.renew?.(request.leaseMs));
          isActive = false;
        };

        hold.watch?.({ ended: () => undefined, suspected, isActive: () => isActive });
      });
      await server.restart('lost');
      await pollUntil('the holder renews', () => Promise.resolve(!isActive));
      expect([await renewal, await readLock(server)]).toEqual([false, null]);
    }),
  );
});

describe('one server of several', () => {
  it.concurrent(
    'of a quorum may cost a lease, which then stays on the other servers',
    withSetup(async (setup) => {
      const [kept, flushed, unreachable] = [await setup.server(), await setup.server(), await setup.server()];
      await unreachable.administer((admin) => admin.set('lock:key', 'another holder'));
      const holder = await setup.locker(redisQuorum([kept, flushed, unreachable].map(({ url }) => ({ url }))));
      const lease = await holder.acquire('key', { lease: '6s' });

      await flushed.administer((admin) => admin.flushdb());
      await untilLost(lease);
      await holder.using('free', () => undefined);
      expect(await readLock(kept)).toMatch(`${lease.token}.`);
    }),
  );

  it.concurrent(
    'of a quorum gets no vote until the holder has restored its lock',
    withSetup(async (setup) => {
      const servers = [await setup.server(), await setup.server(), await setup.server()] as const;
      const [, restarted, unreachable] = servers;
      const network = await setup.proxy(unreachable);
      const connect = (targets: readonly { url: string }[]) =>
        setup.locker(redisQuorum(targets.map(({ url }) => ({ url }))));
      const other = await connect(servers);
      network.refuse();
      const slowNetwork = await setup.proxy(restarted);
      const lease = await (await connect([servers[0], slowNetwork, network])).acquire('key', LONG_LEASE);
      await untilPinged(restarted);

      slowNetwork.refuse();
      await restarted.restart('lost');
      await expect(other.acquire('key', { wait: '2s' })).rejects.toMatchObject({ code: 'LOCK_TIMEOUT' });
      await other.using('free', () => undefined);

      await slowNetwork.heal();
      await expectRestored(restarted, lease);
    }),
  );

  it.concurrent(
    'of a cluster pauses new locks, and gets its locks back',
    withSetup(async (setup) => {
      const cluster = await RedisCluster.start(2, STOCK);
      setup.cleanups.push(() => cluster.stop());
      const [holder, other] = [await setup.locker(cluster), await setup.locker(cluster)];
      const owner = await cluster.getSlotOwner(await cluster.getSlot('lock:key'));
      const lease = await holder.acquire('key', LONG_LEASE);
      await untilPinged(owner);

      // The node keeps its place in the cluster, and has no persistence.
      await owner.restart('kept');
      await expectPause(other, 'key');
      await cluster.untilServing();
      await expectRestored(owner, lease);
    }),
  );
});
