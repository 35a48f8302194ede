// Jobs and once() on a Redis server that restarts without its latest data.
// The tests mostly wait, so they run concurrently.
import { jest } from '@jest/globals';
import { every, type Lease, type Locker } from 'nestjs-locked/core';
import { gate } from '../../support/core/fixture.js';
import { RedisCluster } from '../../support/servers/redis-cluster.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { expectRestored, LONG_LEASE, STOCK, withSetup } from './restore-setup.js';
import { untilPinged } from './until-pinged.js';

jest.setTimeout(90_000);

const YEARLY = every(365 * 24 * 3_600_000);
const REASON = { reason: 'Migrating the ledger' };

/** Waits for 20 s at most, so the hourly check of the catalogue cannot satisfy it. */
function untilRestored(locker: Locker): Promise<void> {
  return pollUntil('the job is listed with its next tick and its pause', async () => {
    const [job] = await locker.jobs();
    return job?.nextDue !== undefined && job.paused?.reason === REASON.reason;
  });
}

describe('a paused job', () => {
  it.concurrent(
    'is listed with its schedule and its pause after an empty restart',
    withSetup(async (setup) => {
      const server = await setup.server();
      const worker = await setup.locker(server);
      await worker.job('report', YEARLY).syncSchedule();
      await worker.pauseJob('report', REASON);
      await untilRestored(await setup.locker(server));
      const before = await worker.jobs();

      await server.restart('lost');
      await untilRestored(await setup.locker(server));
      expect(await worker.jobs()).toMatchObject(before.map(({ nextDue, paused }) => ({ nextDue, paused })));
    }),
  );

  it.concurrent(
    'stays paused if the server loads a snapshot with an earlier, ended pause',
    withSetup(async (setup) => {
      const server = await setup.server();
      const worker = await setup.locker(server);
      await worker.job('report', YEARLY).syncSchedule();
      await worker.pauseJob('report', { reason: 'Earlier' });
      await worker.resumeJob('report');
      await server.administer((admin) => admin.save());
      await worker.pauseJob('report', REASON);

      await server.restart('kept');
      await untilRestored(await setup.locker(server));
    }),
  );

  it.concurrent(
    'is restored after each shard of a cluster has restarted empty',
    withSetup(async (setup) => {
      const cluster = await RedisCluster.start(2, STOCK);
      setup.cleanups.push(() => cluster.stop());
      const worker = await setup.locker(cluster);
      await worker.job('report', YEARLY).syncSchedule();
      await worker.pauseJob('report', REASON);

      // The nodes keep their configuration, and have no other files.
      for (const node of cluster.nodes) {
        await node.restart('kept');
        await cluster.untilServing();
        await untilRestored(await setup.locker(cluster));
      }
    }),
  );
});

it.concurrent(
  'once() and a job that keep their locks through an empty restart run once',
  withSetup(async (setup) => {
    const server = await setup.server();
    const [holder, other] = [await setup.locker(server), await setup.locker(server)];
    const [started, end] = [gate(), gate()];
    const leases: Lease[] = [];
    const work = async (lease: Lease): Promise<string> => {
      if (leases.push(lease) === 2) started.open();
      await end.opened;
      return 'done';
    };

    const running = Promise.all([
      holder.once('seed', LONG_LEASE, work),
      holder.job('report', YEARLY, LONG_LEASE).ring(work),
    ]);
    await started.opened;
    await untilPinged(server);
    await server.restart('lost');
    for (const lease of leases) await expectRestored(server, lease);
    end.open();
    expect(await running).toEqual(['done', undefined]);

    await Promise.all([other.once('seed', work), other.job('report', YEARLY).ring(work)]);
    expect(leases).toHaveLength(2);
  }),
);
