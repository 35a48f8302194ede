// What holders and callers see when Redis comes back without their locks.
// The tests mostly wait, so they run concurrently.
import { setTimeout as sleep } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { postponeWhenBusy } from 'nestjs-locked';
import { redis } from 'nestjs-locked/redis';
import { Gate } from '../../support/gate.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { untilPinged } from './until-pinged.js';
import {
  expectPause,
  expectRestored,
  LONG_LEASE,
  measurePause,
  readLock,
  SHORT_PAUSE_MS,
  withSetup,
} from './restore-setup.js';

jest.setTimeout(90_000);

const PAUSE_MS = 10_000;
const PAUSE = { code: 'LOCK_BACKEND', message: expect.stringContaining('has restarted') as unknown };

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

  for (const [name, appendonly] of [
    ['has lost its append-only file', 'yes'],
    ['gets an append-only file only after its start', 'no'],
  ] as const) {
    it.concurrent(
      `keeps a holder and has the long pause if the server ${name}`,
      withSetup(async (setup) => {
        const server = await setup.server({ appendonly });
        const network = await setup.proxy(server);
        const locker = await setup.locker(network);
        const lease = await locker.acquire('key', LONG_LEASE);
        await untilPinged(server);

        network.refuse();
        await server.restart('lost');
        // Neither the data of another client nor a file of this run is evidence.
        await server.administer((admin) => admin.set('cache', 'value'));
        await server.administer((admin) => admin.config('SET', 'appendonly', 'yes'));
        const isRewritten = async () =>
          /aof_rewrite_in_progress:0/.test(await server.administer((admin) => admin.info()));
        await pollUntil('the file is written', isRewritten);
        // The last contact is then too old for a restore after the short pause.
        await sleep(SHORT_PAUSE_MS);
        await network.heal();

        expect(await measurePause(locker)).toBeGreaterThan(SHORT_PAUSE_MS);
        await expectRestored(server, lease);
      }),
    );
  }

  it.concurrent(
    'keeps a holder and has the long pause if the server has loaded an empty append-only file',
    withSetup(async (setup) => {
      const server = await setup.server({ appendonly: 'yes' });
      const network = await setup.proxy(server);
      const locker = await setup.locker(network);
      const lease = await locker.acquire('key', LONG_LEASE);
      await untilPinged(server);

      network.refuse();
      // The first run on the new disk creates the file.
      await server.restart('lost');
      await server.restart('kept');
      // The last contact is then too old for a restore after the short pause.
      await sleep(SHORT_PAUSE_MS);
      await network.heal();

      expect(await measurePause(locker)).toBeGreaterThan(SHORT_PAUSE_MS);
      await expectRestored(server, lease);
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
