import type { LockBackend } from 'nestjs-locked';
import { postgres } from 'nestjs-locked/postgres';
import { redis } from 'nestjs-locked/redis';
import { startRedis } from '../../../test/support/servers/redis-server.js';
import { briefWork, createBarrier, noWork, waitUntil } from '../tools.js';
import { type Servers, type Trial, use, type Uses } from '../trial.js';

function listUses(name: string, open: (servers: Servers) => LockBackend): Uses {
  const connect = async (trial: Trial) => {
    const locker = trial.createLocker({}, open(trial.servers));
    await locker.using(trial.key, noWork);
    return locker;
  };

  return {
    [`n holders on ${name}`]: use(100, async (t) => {
      const [locker, barrier] = [await connect(t), createBarrier(t.n)];
      await t.atOnce((key) => locker.using(key, barrier));
    }),
    [`n waiters in two Lockers on ${name}`]: use(100, async (t) => {
      const [even, odd] = [await connect(t), await connect(t)];
      await t.atOnce((_, id) => (id % 2 === 0 ? even : odd).using(t.key, noWork));
    }),
    [`a list of n keys on ${name}`]: use(100, async (t) => {
      const locker = await connect(t);
      await t.measure(() => locker.using(t.keys, noWork));
    }),
    [`n waiters for 5 permits on ${name}`]: use(20, async (t) => {
      const locker = await connect(t);
      await t.atOnce(() => locker.using(t.key, { permits: 5 }, briefWork));
    }),
  };
}

export const BACKEND_USES: Uses = {
  ...listUses('Redis', ({ redisUrl }) => redis({ url: redisUrl })),
  ...listUses('PostgreSQL', ({ postgresUrl }) => postgres({ url: postgresUrl })),
  'n locks that are restored after a restart of Redis': use(200, async (t) => {
    const server = await startRedis({ config: { appendonly: 'no' } });
    t.defer(() => server.stop());
    const locker = t.createLocker({}, redis({ url: server.url, onWarning: noWork }));
    const leases = await Promise.all(t.keys.map((key) => locker.acquire(key)));

    await server.kill();
    await server.restart('lost');
    await t.measure(() => server.administer((admin) => waitUntil(async () => (await admin.dbsize()) >= t.n)));
    for (const lease of leases) lease.assertHeld();
  }),
};
