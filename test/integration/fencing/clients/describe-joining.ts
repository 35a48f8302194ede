import type { INestApplicationContext } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule } from '@nestjs/event-emitter';
import { createCache } from 'cache-manager';
import { detached, Locked, type LockModuleOptions, LockService, LockUsageError, memory } from 'nestjs-locked';
import type { AnyTransactionClient } from 'nestjs-locked/fencing';
import type { useBank } from '../../../support/fencing/bank.fixture.js';
import { Gate } from '../../../support/gate.js';
import { boot } from '../../../support/nest/application.js';
import { refusalOf } from '../../../support/refusal-of.js';

export const DECLINED = new Error('declined');
export const UNCHANGED = [100, 100, 100];

export type Work = () => unknown;
/** Adds 1 to an account. */
export type Add = (id: number) => PromiseLike<unknown>;

/** What an unchanged service does with its injected client. */
export interface JoinedClient {
  readonly transactions: AnyTransactionClient;
  readonly add: Add;
  read(id: number): Promise<unknown>;
  /** Runs the client's own transaction. `add` writes on its `tx`. */
  nest(work: (add: Add) => PromiseLike<unknown>, isSerializable?: boolean): Promise<unknown>;
}

let serviceCount = 0;

/** Gives each test an application. Each has its own method names, because a warning appears once per method. */
export function useService(
  getTransactions: () => AnyTransactionClient | Record<string, AnyTransactionClient>,
  options: LockModuleOptions = {},
) {
  let app: INestApplicationContext;
  let service: { run(key: string, work: Work): Promise<unknown> };
  beforeEach(async () => {
    class Service {
      static {
        Object.defineProperty(this, 'name', { value: `Service${++serviceCount}` });
      }

      @Locked((key: string) => key, { transaction: true, wait: '1m' })
      async run(_key: string, work: Work): Promise<unknown> {
        return await work();
      }
    }
    const metadata = { imports: [EventEmitterModule.forRoot()], providers: [Service] };
    app = await boot(metadata, { backend: memory(), transactions: getTransactions(), ...options });
    service = app.get(Service);
  });
  afterEach(() => app.close());

  const run = (work: Work, key = 'key') => service.run(key, work);
  return {
    run,
    locks: () => app.get(LockService),
    /** Runs `work` in a method that then throws. */
    rollBack: (work: Work) =>
      expect(
        run(async () => {
          await work();
          throw DECLINED;
        }),
      ).rejects.toBe(DECLINED),
    /** Runs `work` in a method that catches its error. Both must fail. */
    expectRefusal: async (work: () => PromiseLike<unknown>, message: RegExp): Promise<void> => {
      let caught: unknown;
      await expect(run(() => work().then(undefined, (error: unknown) => (caught = error)))).rejects.toThrow(message);
      expect(caught).toBeDefined();
    },
    /** Runs `work` as an event handler. */
    emit: (work: Work) =>
      new Promise((resolve) => {
        const events = app.get(EventEmitter2);
        events.once('event', () => resolve((async () => await work())()));
        events.emit('event');
      }),
  };
}

/** The rules that a joined pool and a registered Prisma client share. The client needs a pool of four. */
export function describeJoining(
  bank: ReturnType<typeof useBank>,
  warnings: readonly string[],
  client: () => JoinedClient,
) {
  const service = useService(() => client().transactions);
  const { run, rollBack, expectRefusal, emit, locks } = service;
  const add = async (id: number) => await client().add(id);

  it('commits and rolls back with the method, and uses the pool outside it', async () => {
    await run(() => client().add(1));
    await rollBack(async () => {
      await add(2);
      expect(await client().read(2)).toBe(101);
    });
    await add(3);
    await client().nest((addInside) => addInside(3), true);
    expect(await bank.balances()).toEqual([101, 100, 102]);
    expect(warnings).toEqual([]);
  });

  it('rejects a nested transaction that ROLLBACK has waited for, so that its caller stops', async () => {
    const gate = new Gate();
    let branch: Promise<unknown> | undefined;
    await rollBack(async () => {
      const nested = client().nest((addInside) => gate.pass().then(() => addInside(1)));
      branch = nested.then(() => add(2)).catch((error: unknown) => [error, (error as Error).cause]);
      await gate.entered;
      gate.open();
    });
    // Drizzle wraps the error.
    expect(await branch).toContainEqual(expect.any(LockUsageError));
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  it('completes more calls than the pool has connections', async () => {
    await Promise.all(Array.from({ length: 30 }, (_, i) => run(() => add(1), `key:${i}`)));
    expect(await bank.balances()).toEqual([130, 100, 100]);
    expect(warnings).toEqual([]);
  });

  it("leaves out detached(), an event handler and a handler's own transaction", async () => {
    await rollBack(async () => {
      await add(1);
      await detached(() => add(2));
      await emit(() => add(3));
      await emit(() => run(() => add(3), 'other'));
    });
    expect(await bank.balances()).toEqual([100, 101, 102]);
    expect(warnings).toEqual([]);
  });

  describe('with `strict: false`', () => {
    const lenient = useService(() => client().transactions, { strict: false });

    it.each([
      ['a query', () => add(1)],
      ['a transaction', () => client().nest((addInside) => addInside(1))],
    ])('runs %s of a late task on the pool, and warns only after a rollback', async (_, write) => {
      for (const end of [lenient.run, lenient.rollBack]) {
        expect(warnings).toEqual([]);
        let task: unknown;
        const call: Promise<unknown> = end(() => void (task = call.then(write)));
        await call;
        await task;
      }
      expect(await bank.balances()).toEqual([102, 100, 100]);
      expect(warnings).toEqual([expect.stringContaining('although the transaction was rolled back')]);
    });

    it('warns about a write, but not a read, under an inner lock', async () => {
      await lenient.run(() => lenient.locks().using('inner', () => client().read(1)));
      expect(warnings).toEqual([]);
      await lenient.run(() => lenient.locks().using('inner', () => add(1)));
      expect(warnings).toEqual([expect.stringContaining('under a lock that was taken after BEGIN')]);
    });
  });

  it('keeps an uncommitted value out of the cache of refresh()', async () => {
    const cache = createCache();
    const refresh = () => locks().refresh(cache, 'balance', { fresh: '1m', stale: '1h' }, () => client().read(1));
    await rollBack(async () => {
      await client().nest((addInside) => addInside(1));
      expect(await refresh()).toBe(101);
    });
    expect(await refresh()).toBe(100);
  });

  it('runs concurrent nested transactions in turn, or refuses them', async () => {
    const log: number[] = [];
    const nest = (id: number) =>
      client().nest((addInside) => (log.push(id), addInside(id).then(() => (log.push(id), id))));
    await rollBack(() => nest(1).then(() => nest(1)));
    expect(warnings).toEqual([]);
    const call = run(() => Promise.allSettled([nest(2), nest(3)]));

    if ('$transaction' in client().transactions.client) {
      await call;
      expect([log.slice(4), await bank.balances()]).toEqual([
        [2, 2, 3, 3],
        [100, 101, 101],
      ]);
    } else {
      // A pool cannot tell a sibling from a child.
      await expect(call).rejects.toMatchObject(refusalOf('fencing-overlapping-parts'));
      expect([log.slice(4), await bank.balances()]).toEqual([[2, 2], UNCHANGED]);
    }
  });

  it('fails the call if a nested transaction fails, even if the method catches the error', async () => {
    const fail = () => client().nest((addInside) => addInside(1).then(() => Promise.reject(DECLINED)));
    await expect(run(fail)).rejects.toBe(DECLINED);
    await expect(run(() => fail().catch(() => add(2)))).rejects.toThrow(LockUsageError);
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  it('waits for a nested transaction that the method has left running', async () => {
    await run(
      () =>
        new Promise(
          (leave) =>
            void client().nest(async (addInside) => {
              for (const id of [1, 2, 3]) leave(await addInside(id));
            }),
        ),
    );
    expect(await bank.balances()).toEqual([101, 101, 101]);
    expect(warnings).toEqual([]);
  });

  it('refuses a nested isolation level', async () => {
    await expectRefusal(() => client().nest((addInside) => addInside(1), true), /cannot set an isolation level/);
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  return service;
}
