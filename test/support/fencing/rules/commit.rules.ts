import { afterCommit } from 'nestjs-locked';
import { Locker } from 'nestjs-locked/core';
import { MemoryBackend } from '../../../../lib/backends/memory/memory.backend.js';
import { FakeClock } from '../../../../lib/testing/fakes/fake-clock.js';
import { Gate } from '../../gate.js';
import { createLocker } from '../leases.fixture.js';
import { CANNOT_COMMIT, type Context, decline, DECLINED, ignoreErrors, type Rules, UNCHANGED } from './rule.js';

async function expectRefusal({ client, database, run }: Context, end: 'commit' | 'rollback', error: object) {
  for (const ending of client.listEndings(end)) {
    const call = run(async (tx) => {
      await client.write(1, 0);
      await client.insert(tx, 4);
      await ignoreErrors(
        () => ending(tx),
        () => client.insert(tx, 5),
      );
    });
    await expect(call).rejects.toMatchObject(error);
    expect(await database.balances()).toEqual(UNCHANGED);
  }
}

/** A call that succeeds has stored all its writes, and one that fails has stored none. */
export const COMMIT_RULES = {
  'commits and returns the result': async ({ client, database }) => {
    const lease = await createLocker().acquire('account:1');
    for (const id of [1, 2]) expect(await client.transact(lease, () => client.write(id, 70).then(() => id))).toBe(id);
    expect(await database.balances()).toEqual([70, 70, 100]);
  },

  "rolls back and rethrows the callback's error": async ({ client, database, run }) => {
    const call = run(async (tx) => {
      await client.write(1, 0);
      await client.insert(tx, 4);
      throw DECLINED;
    });
    await expect(call).rejects.toBe(DECLINED);
    expect(await database.balances()).toEqual(UNCHANGED);
  },

  'does not start with a released lease': async ({ lease, run }) => {
    await lease.release();
    await expect(run(decline)).rejects.toMatchObject({ code: 'LOCK_USAGE' });
  },

  'does not commit if the lease is released during the callback': async ({ client, database, lease, run }) => {
    await expect(run(() => client.write(1, 0).then(() => lease.release()))).rejects.toThrow(/released/);
    expect(await database.balances()).toEqual(UNCHANGED);
  },

  'does not commit if the lease is lost during the callback': async ({ client, database }) => {
    const clock = new FakeClock();
    const lease = await new Locker(new MemoryBackend(clock), { clock, lease: '30s' }).acquire('account:1');
    const call = client.transact(lease, () => client.write(1, 0).then(() => clock.block(30_000)));
    await expect(call).rejects.toMatchObject({ code: 'LOCK_LOST' });
    expect(await database.balances()).toEqual(UNCHANGED);
  },

  'refuses a manual commit, even if the callback catches the error': (context) =>
    expectRefusal(context, 'commit', CANNOT_COMMIT),

  'refuses a manual rollback, even if the callback catches the error': (context, error = CANNOT_COMMIT) =>
    expectRefusal(context, 'rollback', error),

  'fails if the callback catches a duplicate key': async ({ client, database, run }, error = CANNOT_COMMIT) => {
    const call = run((tx) => client.insert(tx, 4).then(() => ignoreErrors(() => client.insert(tx, 1))));
    await expect(call).rejects.toMatchObject(error);
    expect(await database.balances()).toEqual(UNCHANGED);
  },

  'refuses a write on the transaction after its rollback': async ({ client, database, run }) => {
    const gate = new Gate();
    let late: Promise<unknown> | undefined;
    const call = run((tx) => {
      late = gate.pass().then(() => client.insert(tx, 4));
      return decline();
    });
    await expect(call).rejects.toBe(DECLINED);
    gate.open();
    await expect(late).rejects.toBeDefined();
    expect(await database.balances()).toEqual(UNCHANGED);
  },

  'refuses to nest': async ({ client, database, run }) => {
    await expect(run((tx) => client.insert(tx, 4).then(() => run(decline)))).rejects.toMatchObject({
      code: 'LOCK_USAGE',
      message: expect.stringContaining('already open'),
    });
    expect(await database.balances()).toEqual(UNCHANGED);
  },

  'runs a callback of afterCommit() after the commit, and never after a rollback': async ({
    client,
    database,
    run,
  }) => {
    const seen: unknown[] = [];
    const write = async (id: number): Promise<void> => {
      afterCommit(async () => seen.push(await database.balances()));
      await client.write(id, 0);
    };
    await expect(run(() => write(1).then(decline))).rejects.toBe(DECLINED);
    await run(() => write(2));
    expect(seen).toEqual([[100, 0, 100]]);
  },
} satisfies Rules;
