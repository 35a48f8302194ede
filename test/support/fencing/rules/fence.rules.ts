import { type Claim, Locker } from 'nestjs-locked/core';
import { MemoryBackend } from '../../../../lib/backends/memory/memory.backend.js';
import { FakeClock } from '../../../../lib/testing/fakes/fake-clock.js';
import { acquireNewer, createLocker } from '../leases.fixture.js';
import { decline, type Rules, STALE } from './rule.js';

/** Returns a claim that expired an hour ago, and that of the next owner. */
export async function takeExpiredAndNewer(key: string): Promise<{ expired: Claim; newer: Claim }> {
  const clock = new FakeClock();
  clock.jumpWall(Date.now() - clock.wall() - 3_600_000);
  const locker = new Locker(new MemoryBackend(clock), { clock });
  await locker.claim(key, { owner: 'ann', ttl: '1s' });
  const expired = (await locker.getClaim(key))!;
  clock.block(3_600_000);
  await locker.claim(key, { owner: 'bob', ttl: '365d' });
  const newer = (await locker.getClaim(key))!;
  await locker.close();
  return { expired, newer };
}

/** The fencing check. A callback that must not run is `decline`, whose error would replace the expected one. */
export const FENCE_RULES = {
  'rejects a holder once a newer one has written, before the callback runs': async ({ client, database, run }) => {
    const newer = await acquireNewer('account:1');
    await run(() => client.write(1, 70));
    await client.transact(newer, () => client.write(2, 70));
    await expect(run(decline)).rejects.toMatchObject(STALE);
    expect(await database.balances()).toEqual([70, 70, 100]);
  },

  'rejects a holder that is stale on one of its keys, and changes no fence': async ({ client, database }) => {
    const stale = await createLocker().acquire(['account:1', 'account:2']);
    const newer = await acquireNewer('account:2');
    await client.transact(newer, () => client.write(2, 70));
    await expect(client.transact(stale, decline)).rejects.toMatchObject({ ...STALE, key: 'account:2' });
    expect(await database.listFences()).toEqual([`account:2 memory ${newer.token}`]);
  },

  'commits a tick once, whoever holds the lock': async ({ client, database, lease }) => {
    const newer = await acquireNewer('account:1');
    const at = (minute: number) => ({ tick: new Date(minute * 60_000) });
    await client.transact(lease, () => client.write(1, 70), at(2));
    await expect(client.transact(lease, decline, at(2))).rejects.toMatchObject(STALE);
    for (const minute of [2, 1]) await expect(client.transact(newer, decline, at(minute))).rejects.toMatchObject(STALE);
    await client.transact(newer, () => client.write(2, 70), at(3));
    expect(await database.balances()).toEqual([70, 70, 100]);
  },

  'rejects a token from another kind of backend, and leaves its fence unchanged': async ({ database, run }) => {
    await database.insertFence('account:1', 'zookeeper', 7);
    await expect(run(decline)).rejects.toThrow(/different kind of backend/);
    expect(await database.listFences()).toEqual(['account:1 zookeeper 7']);
  },

  "commits under a claim until a newer owner has raised the claim's own fence": async ({ client, database }) => {
    const { expired, newer } = await takeExpiredAndNewer('account:1');
    await client.transact(expired, () => client.write(1, 70));
    await client.transact(newer, () => client.write(2, 70));
    await expect(client.transact(expired, decline)).rejects.toMatchObject(STALE);
    expect(await database.balances()).toEqual([70, 70, 100]);
    expect(await database.listFences()).toEqual([`account:1#claim memory ${newer.token}`]);
  },

  'explains a missing fence table': async ({ client, lease }) => {
    await expect(client.transact(lease, decline, { table: 'missing' })).rejects.toMatchObject({
      code: 'LOCK_BACKEND',
      message: expect.stringContaining('`missing` does not exist'),
    });
  },
} satisfies Rules;
