// What the recovery from a restart costs in requests and in waiting time.
// The tests mostly wait, so they run concurrently.
import { jest } from '@jest/globals';
import { startClusterReplica } from '../../support/servers/cluster-replica.js';
import { RedisCluster } from '../../support/servers/redis-cluster.js';
import { RedisSentinel } from '../../support/servers/redis-sentinel.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { untilPinged } from './until-pinged.js';
import {
  expectRestored,
  expectShortPause,
  LONG_LEASE,
  readLock,
  REPLICATED,
  STOCK,
  withSetup,
} from './restore-setup.js';

jest.setTimeout(90_000);

it.concurrent(
  'a free lock takes one request, and one for its release',
  withSetup(async (setup) => {
    const server = await setup.server();
    const network = await setup.proxy(server);
    const locker = await setup.locker(network);
    await locker.using('first', () => undefined);
    const listChannels = () => server.administer((admin) => admin.pubsub('CHANNELS'));
    await pollUntil('the second connection has subscribed', async () => (await listChannels()).length > 0);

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

it.concurrent(
  'a process that only renews loads the script again after the pause',
  withSetup(async (setup) => {
    const server = await setup.server();
    const network = await setup.proxy(server);
    const holder = await setup.locker(network);

    let traffic = '';
    network.filter((direction, chunk) => {
      if (direction === 'toServer') traffic += chunk.toString();
      return chunk;
    });
    const lease = await holder.acquire('key');
    const [, hash = ''] = /evalsha\r\n\$40\r\n(\w+)/.exec(traffic) ?? [];
    const isLoaded = () => server.administer(async (admin) => String(await admin.script('EXISTS', hash)) === '1');
    expect(await isLoaded()).toBe(true);
    await untilPinged(server);

    await server.restart('lost');
    await expectRestored(server, lease);
    expect(await isLoaded()).toBe(false);

    // Until then, the renewals use a copy of the script.
    await pollUntil('the script is loaded', isLoaded);
    expect(lease.state).toBe('held');
  }),
);

it.concurrent(
  'a call with `wait: 0` gets a free key after a graceful failover behind one address',
  withSetup(async (setup) => {
    const master = await setup.server(REPLICATED);
    const [network, replica] = [await setup.proxy(master), await setup.replica(master)];
    const [locker, holder] = [await setup.locker(network), await setup.locker(master)];
    await holder.acquire('held', LONG_LEASE);
    await pollUntil('the replica has the lock', async () => (await readLock(replica, 'held')) !== null);

    await replica.administer((admin) => admin.replicaof('NO', 'ONE'));
    network.retarget(replica.url);
    // The connection stays open, so only the next request finds out.
    await master.administer((admin) => admin.replicaof(replica.host, replica.port));

    const calls = [locker.tryAcquire('a'), locker.using('b', { wait: 0 }, () => 'done'), locker.tryAcquire('held')];
    expect(await Promise.all(calls)).toEqual([expect.objectContaining({ state: 'held' }), 'done', undefined]);
    expect(setup.warnings).toContainEqual(expect.stringContaining('has restarted or failed over'));
  }),
);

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
});
