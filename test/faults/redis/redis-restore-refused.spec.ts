// The locks that must stay lost when Redis comes back without them.
// The tests mostly wait, so they run concurrently.
import { jest } from '@jest/globals';
import type { Hold, Lease } from 'nestjs-locked/core';
import { redis } from 'nestjs-locked/redis';
import type { RedisServer } from '../../support/servers/redis-server.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { untilLost } from '../../support/until-lost.js';
import { untilPinged } from './until-pinged.js';
import {
  expectPause,
  expectRestored,
  expectShortPause,
  LONG_LEASE,
  readLock,
  REPLICATED,
  withSetup,
} from './restore-setup.js';

jest.setTimeout(90_000);

const TAKEN = { code: 'LOCK_LOST', reason: 'taken' };

async function expectLost(server: RedisServer, lease: Lease): Promise<void> {
  const isStored = async () => (await readLock(server, lease.key)) !== null && lease.state === 'held';
  await pollUntil('the lease is lost or restored', async () => lease.state === 'lost' || (await isStored()));
  expect(lease.signal.reason).toMatchObject(TAKEN);
}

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
