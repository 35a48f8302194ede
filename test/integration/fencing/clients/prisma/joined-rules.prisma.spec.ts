// What a joined PrismaClient must keep, however it finds the transaction.
import { AsyncResource } from 'node:async_hooks';
import { setImmediate } from 'node:timers/promises';
import { detached } from 'nestjs-locked';
import { currentTransaction } from 'nestjs-locked/fencing';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { refusalOf } from '../../../../support/refusal-of.js';
import { DECLINED, UNCHANGED } from '../describe-joining.js';
import {
  add,
  type Hook,
  inQueue,
  onUpdate,
  type Prisma,
  rollBack,
  run,
  usePrisma,
  VERSIONS,
} from './joined.fixture.js';

const BYPASS = "SELECT set_config('app.bypass', 'on', true)";
const REFUSED = { code: 'LOCK_USAGE' };

const bank = useBank('postgres');

describe.each(VERSIONS)('joined Prisma %i', (version, folder) => {
  const open = usePrisma(folder, bank);
  let prisma: Prisma;

  beforeEach(async () => {
    prisma = await open();
  });

  describe('a query belongs to the place where it was built', () => {
    it('survives a rollback if detached() only builds it, also with a hook', async () => {
      const extended = prisma.$extends(onUpdate(async ({ args, query }) => await query(args)));
      await rollBack(prisma, () => detached(() => add(prisma, 1)));
      await rollBack(prisma, () => detached(() => prisma.$executeRaw`UPDATE accounts SET balance = 0 WHERE id = 2`));
      await rollBack(extended, () => detached(() => add(extended, 3)));
      expect(await bank.balances()).toEqual([101, 0, 101]);
    });

    it('can be part of a $transaction([...]) if detached() has returned it', async () => {
      await prisma.$transaction([detached(() => add(prisma, 1)), add(prisma, 2)]);
      await rollBack(prisma, () => prisma.$transaction([detached(() => add(prisma, 3)), add(prisma, 1)]));
      expect(await bank.balances()).toEqual([101, 101, 101]);
    });

    it('is rolled back if another async context awaits it', async () => {
      await rollBack(prisma, () => {
        const query = add(prisma);
        return inQueue(() => query);
      });
      expect(await bank.balances()).toEqual(UNCHANGED);
    });

    it('never uses the pool if it was built before the method that awaits it', async () => {
      const queries = [add(prisma, 1)];
      await run(prisma, () =>
        Promise.resolve(
          queries.push(
            detached(() => add(prisma, 2)),
            add(prisma, 3),
          ),
        ),
      );
      for (const query of queries)
        await expect(run(prisma, () => query.then(() => Promise.reject(DECLINED)))).rejects.toThrow();
      expect(await bank.balances()).toEqual(UNCHANGED);
    });

    it('fails if it is first awaited after its method has committed', async () => {
      const { query } = await run(prisma, () => Promise.resolve({ query: add(prisma) }));
      await expect(query).rejects.toMatchObject({ code: 'P2028' });
      expect(await bank.balances()).toEqual(UNCHANGED);
    });
  });

  describe('the tx of a nested callback', () => {
    it('stays in the transaction in any async context', async () => {
      await rollBack(prisma, () =>
        prisma.$transaction(async (tx) => {
          await inQueue(() => add(tx, 1));
          await inQueue(() => tx.$transaction((inner) => add(inner, 2)));
          await detached(async () => await add(tx, 3));
        }),
      );
      expect(await bank.balances()).toEqual(UNCHANGED);
    });

    it('is an object of its own, to which an extension can assign', async () => {
      const extended = prisma.$extends({ client: { $builder: 'of the client' } });
      const read = (client: Prisma): unknown => Reflect.get(client, '$builder');
      const assign = (tx: Prisma) => Promise.resolve(read(Object.assign(tx, { $builder: 'of the tx' })));
      expect(await run(extended, () => extended.$transaction(assign))).toBe('of the tx');
      expect(read(extended)).toBe('of the client');
    });
  });

  // Prisma 6 has no nested transactions.
  if (version === 7)
    it('keeps currentTransaction(prisma).$transaction() a savepoint', async () => {
      await run(prisma, async () => {
        await add(prisma, 1);
        const failing = currentTransaction(prisma).$transaction((tx) =>
          add(tx, 2).then(() => Promise.reject(DECLINED)),
        );
        await expect(failing).rejects.toBe(DECLINED);
      });
      expect(await bank.balances()).toEqual([101, 100, 100]);
    });

  describe('a $transaction() that a query hook starts', () => {
    const bypassOn =
      (getClient: () => Prisma): Hook =>
      ({ args, query }) =>
        getClient().$transaction([getClient().$queryRawUnsafe(BYPASS), query(args)]);

    it('is refused if the hook or the transaction is on another client than the registered one', async () => {
      const onBase = prisma.$extends(onUpdate(bypassOn(() => prisma)));
      const onItself: Prisma = prisma.$extends(onUpdate(bypassOn(() => onItself)));
      const calls = [
        () => run(prisma, () => add(onBase)),
        () => run(prisma, () => add(onItself)),
        () => run(prisma, () => onBase.$transaction((tx) => add(tx))),
        () => run(prisma, () => add(onBase).catch(() => add(prisma))),
        () => run(onBase, () => add(onBase)),
        () => run(onBase, (tx) => add(tx)),
      ];
      for (const call of calls) await expect(call()).rejects.toMatchObject(REFUSED);
      expect(await bank.balances()).toEqual(UNCHANGED);
    });

    it('joins if both are on the registered client', async () => {
      const extended: Prisma = prisma.$extends(onUpdate(bypassOn(() => extended)));
      await rollBack(extended, () => add(extended, 1));
      await run(extended, () => add(extended, 2));
      expect(await bank.balances()).toEqual([100, 101, 100]);
    });

    it('runs by itself in detached()', async () => {
      const extended = prisma.$extends(onUpdate(bypassOn(() => prisma)));
      await rollBack(prisma, () => detached(async () => await add(extended)));
      expect(await bank.balances()).toEqual([101, 100, 100]);
    });
  });

  it('refuses the other ways in which an unregistered extension can change a setting', async () => {
    const inHook = prisma.$extends(
      onUpdate(({ args, query }) => prisma.$queryRawUnsafe(BYPASS).then(() => query(args))),
    );
    const $transaction = (work: (tx: Prisma) => Promise<unknown>) =>
      prisma.$transaction((tx) => tx.$queryRawUnsafe(BYPASS).then(() => work(tx)));
    const inOverride = prisma.$extends({ client: { $transaction } });
    const onOwnTx = prisma.$extends(
      onUpdate(({ args, query }) =>
        currentTransaction(prisma)
          .$queryRawUnsafe(BYPASS)
          .then(() => query(args)),
      ),
    );
    const other = prisma.$extends({});
    const writes = [
      () => add(inHook),
      () => inOverride.$transaction((tx) => add(tx)),
      () => add(onOwnTx),
      () => other.$transaction(() => prisma.$transaction([prisma.$queryRawUnsafe(BYPASS)])),
      () => other.$transaction((tx) => tx.$executeRaw`/* bypass */ SET app.bypass = 'on'`),
      () => other.$transaction((tx) => tx.$executeRaw`DO $$ BEGIN SET LOCAL app.bypass = 'on'; END $$`),
      () => other.$transaction([other.$queryRawUnsafe(BYPASS), add(other)]),
      () => other.$transaction((tx) => inQueue(() => tx.$queryRawUnsafe(BYPASS)).then(() => add(tx))),
    ];
    for (const write of writes) await expect(run<unknown>(prisma, write)).rejects.toMatchObject(REFUSED);
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  describe('a setting in a nested transaction of the registered client', () => {
    const bypassOn = (client: Prisma) => client.$transaction([client.$queryRawUnsafe(BYPASS)]);
    const refusal = refusalOf('fencing-prisma-setting');

    it('is refused, because the method of an extension may have made it', async () => {
      const extended = prisma.$extends({ model: { account: { update: () => bypassOn(prisma) } } });
      await expect(run(prisma, () => add(extended))).rejects.toMatchObject(refusal);
      await run(prisma, () => prisma.$queryRawUnsafe(BYPASS).then(() => add(prisma)));
      expect(await bank.balances()).toEqual([101, 100, 100]);
    });
  });

  // A transaction that waited for its own parent would stall, and cause a warning.
  it('lets a hook or a queue begin a transaction inside a nested one', async () => {
    const extended: Prisma = prisma.$extends(
      onUpdate(({ args, query }) =>
        query(args).then(() => extended.$transaction([extended.$queryRawUnsafe('SELECT 1')])),
      ),
    );
    await run(extended, () => extended.$transaction([add(extended, 1)]));
    await run(extended, () => extended.$transaction((tx) => add(tx, 2)));
    await run(prisma, () => {
      const inOwnQueue = AsyncResource.bind(async (task: () => unknown) => await task());
      const work = (tx: Prisma) => inOwnQueue(() => tx.$transaction((inner) => add(inner, 3)));
      return prisma.$transaction(() => prisma.$transaction(work));
    });
    expect(await bank.balances()).toEqual([101, 101, 101]);
  });

  it('rolls back what the hook of a query writes while ROLLBACK waits for its array', async () => {
    const extended: Prisma = prisma.$extends(
      onUpdate(({ args, query }) => query(args).then(() => extended.account.delete({ where: { id: 3 } }))),
    );
    let array!: Promise<unknown>;
    await rollBack(extended, async () => {
      array = Promise.allSettled([extended.$transaction([extended.$queryRawUnsafe('SELECT 1'), add(extended)])]);
      await setImmediate();
    });
    expect([await array, await bank.balances()]).toMatchObject([[{ reason: { cause: DECLINED } }], UNCHANGED]);
  });

  it('refuses a raw COMMIT', async () => {
    const commits = [
      () => prisma.$executeRaw`COMMIT`,
      () => prisma.$extends({}).$queryRawUnsafe('COMMIT'),
      () => prisma.$transaction([prisma.$queryRawUnsafe('COMMIT')]),
      () => prisma.$transaction((tx) => inQueue(() => tx.$executeRaw`COMMIT`)),
    ];
    for (const commit of commits)
      await expect(run(prisma, () => add(prisma).then(() => commit().catch(() => 0)))).rejects.toMatchObject(REFUSED);
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  it("refuses a nested transaction to which the service's own $transaction() adds an isolation level", async () => {
    const service = await open(
      (Base) =>
        class extends Base {
          override $transaction<T>(work: (tx: Prisma) => PromiseLike<T>, options?: object): Promise<T> {
            return super.$transaction(work, { isolationLevel: 'ReadCommitted', ...options });
          }
        },
    );
    for (const client of [service, service.$extends({})]) {
      const call = run(client, () => client.$transaction((tx) => add(tx)));
      await expect(call).rejects.toThrow('cannot set an isolation level');
    }
    expect(await bank.balances()).toEqual(UNCHANGED);
  });
});
