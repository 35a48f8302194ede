import { setImmediate } from 'node:timers/promises';
import { Locked } from 'nestjs-locked';
import { createLocker } from '../leases.fixture.js';
import { decline, DECLINED, ignoreErrors, type Rules, UNCHANGED } from './rule.js';

let count = 0;

/** Defines a service whose methods run their argument. Each has a new name, because a method warns only once. */
export function defineService() {
  class Service {
    static {
      Object.defineProperty(this, 'name', { value: `Service${++count}` });
    }

    @Locked(['a', 'b'], { transaction: true })
    async outer(work: () => unknown): Promise<unknown> {
      return await work();
    }

    @Locked('<0>', { transaction: true })
    async inner(_key: string, work: () => unknown): Promise<unknown> {
      return await work();
    }
  }
  return Service;
}

/** Methods with `transaction: true`, and the calls inside them. */
export const METHOD_RULES = {
  'commits and rolls back a joined method with its caller': async ({ client, database, start }) => {
    const service = await start(defineService());
    const call = (id: number) => service.inner('a', () => client.write(id, 0));
    await expect(service.outer(() => call(1).then(decline))).rejects.toBe(DECLINED);
    expect(await service.outer(() => call(2).then(() => client.read(2)))).toBe(0);
    expect(await database.balances()).toEqual([100, 0, 100]);
  },

  'rolls back if a joined method fails, even if its caller catches the error': async ({ client, database, start }) => {
    const service = await start(defineService());
    const call = service.outer(() => ignoreErrors(() => service.inner('a', () => client.write(1, 0).then(decline))));
    await expect(call).rejects.toMatchObject({ code: 'LOCK_USAGE', cause: DECLINED });
    expect(await database.balances()).toEqual(UNCHANGED);
  },

  'waits for a joined method that its caller has not awaited': async ({ client, database, start }) => {
    const service = await start(defineService());
    let inner: Promise<unknown> | undefined;
    await service.outer(() => {
      inner = service.inner('a', async () => {
        for (const id of [1, 2, 3]) await client.write(id, 0);
      });
    });
    expect(await database.balances()).toEqual([0, 0, 0]);
    await inner;
  },
} satisfies Rules;

/** Calls without a transaction of their own inside a fenced one. */
export const CALL_RULES = {
  'lets a nested call join the lease only if it is awaited': async ({ client }) => {
    const locker = createLocker();
    const readToken = () => locker.using('account:1', ({ token }) => token);
    let unawaited: Promise<bigint> | undefined;
    const token = await locker.using('account:1', (lease) =>
      client.transact(lease, async () => {
        unawaited = readToken();
        await setImmediate();
        expect(await readToken()).toBe(lease.token);
        return lease.token;
      }),
    );
    expect(await unawaited).toBeGreaterThan(token);
    await locker.close();
  },
} satisfies Rules;
