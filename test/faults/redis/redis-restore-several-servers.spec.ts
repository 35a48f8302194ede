// One server of a quorum or a cluster loses its locks.
// The tests mostly wait, so they run concurrently.
import { jest } from '@jest/globals';
import { redisQuorum } from 'nestjs-locked/redis';
import { RedisCluster } from '../../support/servers/redis-cluster.js';
import { untilLost } from '../../support/until-lost.js';
import { untilPinged } from './until-pinged.js';
import { expectPause, expectRestored, LONG_LEASE, readLock, STOCK, withSetup } from './restore-setup.js';

jest.setTimeout(90_000);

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
