import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate } from 'node:timers/promises';
import { afterCommit, detached } from 'nestjs-locked';
import { UnitOfWork } from '../../../../lib/fencing/transaction/scope/unit-of-work.js';
import { defineService } from './method.rules.js';
import { type Context, decline, DECLINED, ignoreErrors, type Rules, UNCHANGED } from './rule.js';
import { refusalOf } from '../../refusal-of.js';

/** Returns whether the transaction saw a query in flight during a read, and after it. */
export async function watchRead({ client, start }: Context): Promise<unknown> {
  const service = await start(defineService());
  return await service.outer(async () => {
    const { queries } = UnitOfWork.current()!.connection;
    let isSeen = false;
    if (queries) {
      const end = queries.end.bind(queries);
      queries.end = () => {
        isSeen ||= !queries.isIdle;
        end();
      };
    }
    await client.read(1);
    return { isSeen, isIdle: queries?.isIdle ?? true };
  });
}

/** Fails a call, and returns a function that runs work as a task of that call would. */
async function failAndLeaveTask(service: InstanceType<ReturnType<typeof defineService>>) {
  let runTask!: (work: () => unknown) => unknown;
  await ignoreErrors(() =>
    service.outer(() => {
      runTask = AsyncLocalStorage.snapshot();
      return service.inner('a', decline);
    }),
  );
  return runTask;
}

/** Joined methods that run in parallel, or that outlive a failure. */
export const PART_RULES = {
  'runs parallel joined methods in turn, whatever their keys': async ({ client, database, start }) => {
    const service = await start(defineService());
    const raise = async () => {
      const balance = Number(await client.read(1));
      await setImmediate();
      await client.write(1, balance + 1);
    };
    await service.outer(() => Promise.all([service.inner('a', raise), service.inner('b', raise)]));
    expect(await database.balances()).toEqual([102, 100, 100]);
  },

  "lets parallel joined methods call each other's key": async ({ client, database, start }) => {
    const service = await start(defineService(), { wait: '5s' });
    const cross = (key: string, other: string, id: number) =>
      service.inner(key, () => setImmediate().then(() => service.inner(other, () => client.write(id, 0))));
    await service.outer(() => Promise.all([cross('a', 'b', 1), cross('b', 'a', 2)]));
    expect(await database.balances()).toEqual([0, 0, 100]);
  },

  'shows its queries in flight, during which no further part may start': async (context) => {
    expect(await watchRead(context)).toEqual({ isSeen: true, isIdle: true });
  },

  "throws the application's error after Promise.allSettled()": async ({ client, database, start }) => {
    const service = await start(defineService());
    const call = service.outer(async () => {
      const results = await Promise.allSettled([
        client.read(1).then(() => service.inner('a', () => client.write(1, 0))),
        service.inner('b', decline),
      ]);
      for (const result of results) if (result.status === 'rejected') throw result.reason;
    });
    await expect(call).rejects.toBe(DECLINED);
    expect(await database.balances()).toEqual(UNCHANGED);
  },

  'refuses a call that would have joined a failed transaction, but not a retry or a detached call': async (context) => {
    const { client, database, start, takeWarnings } = context;
    const service = await start(defineService());
    const runTask = await failAndLeaveTask(service);
    await runTask(() => service.outer(() => client.write(1, 0)));
    await runTask(() => service.inner('other', () => client.write(2, 0)));
    const late = () => service.inner('b', () => client.write(3, 0));
    await expect(runTask(late)).rejects.toMatchObject(refusalOf('fencing-call-after-rollback'));
    expect(await database.balances()).toEqual([0, 0, 100]);
    await runTask(() => detached(late));
    expect(takeWarnings()).toEqual([]);
    expect(await database.balances()).toEqual([0, 0, 0]);
  },

  "runs a later commit's callbacks outside an earlier, failed transaction": async ({ client, start }) => {
    const service = await start(defineService());
    const runTask = await failAndLeaveTask(service);
    let result: unknown;
    const callback = async () => (result = await service.inner('a', () => client.read(1)));
    await runTask(() => service.inner('other', () => afterCommit(callback)));
    expect(result).toBe(100);
  },
} satisfies Rules;
