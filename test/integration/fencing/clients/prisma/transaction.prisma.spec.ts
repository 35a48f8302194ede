import { fencedTransaction, prismaTransactions } from '../../../../../lib/fencing/index.js';
import { ENGINES, useBank } from '../../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../../support/fencing/leases.fixture.js';
import { type OpenClient, openClient } from '../../../../support/fencing/open-client.mjs';
import { Gate } from '../../../../support/gate.js';

interface Tx {
  readonly account: { findMany(): Promise<unknown>; updateMany(args: object): Promise<unknown> };
  $executeRawUnsafe(sql: string): Promise<unknown>;
  $transaction(work: ((tx: Tx) => Promise<unknown>) | Promise<unknown>[]): Promise<unknown>;
}

const CANNOT_COMMIT = { code: 'LOCK_USAGE', message: expect.stringContaining('cannot commit') };

const write = (tx: Tx, id: unknown, balance: number) => tx.account.updateMany({ where: { id }, data: { balance } });

describe('a statement that an imitation of Prisma skips', () => {
  function skip(times: number) {
    const sent: string[] = [];
    const prisma = {
      $transaction: () => undefined,
      $queryRawUnsafe: (sql: string) => Promise.resolve(sent.push(sql) > times ? [] : undefined),
    };
    return { sent, rows: prismaTransactions(prisma).query(prisma, 'ROLLBACK') };
  }

  it('is sent again', async () => {
    const { sent, rows } = skip(2);
    expect([await rows, sent]).toEqual([[], ['ROLLBACK', 'ROLLBACK', 'ROLLBACK']]);
  });

  it('fails after 1,000 attempts', async () => {
    const { sent, rows } = skip(1_000);
    await expect(rows).rejects.toMatchObject({ code: 'LOCK_USAGE', message: expect.stringContaining('skipping') });
    expect(sent).toHaveLength(1_000);
  });
});

describe.each(ENGINES)('a fenced transaction with Prisma on %s', (engine) => {
  const bank = useBank(engine);
  let client: OpenClient;
  const run = <T>(work: (tx: Tx) => Promise<T>): Promise<T> =>
    createLocker().using('account:1', (lease) => fencedTransaction(client.transactions, lease, work as never));

  /** Also checks that the pool's only connection can still write and commit. */
  async function expectBalances(first: number, second: number): Promise<void> {
    await write(client.transactions.client as Tx, 3, 1);
    expect(await bank.balances()).toEqual([first, second, 1]);
  }

  beforeEach(async () => {
    client = await openClient('Prisma', bank.url, 1);
  });
  afterEach(() => client.close());

  it('refuses COMMIT in a nested transaction', async () => {
    const committing = run(async (tx) => {
      await write(tx, 1, 0);
      await tx.$transaction((inner) => client.transactions.query(inner, 'COMMIT') as Promise<unknown>);
    });
    await expect(committing).rejects.toMatchObject(CANNOT_COMMIT);
    await expectBalances(100, 100);
  });

  it.each(['the callback', 'a nested transaction'])(
    'rolls back if %s returns while the second level of nested transactions runs',
    async (who) => {
      const gate = new Gate();
      let left: Promise<unknown> | undefined;
      const leave = async (start: () => Promise<unknown>): Promise<void> => {
        left = start().catch((error: unknown) => error);
        await gate.entered;
      };
      const nest = (tx: Tx) => tx.$transaction(() => gate.pass());
      const leaving = run(async (tx) => {
        await write(tx, 1, 0);
        if (who === 'the callback') await leave(() => tx.$transaction(nest));
        else await tx.$transaction((inner) => leave(() => nest(inner)));
      });
      const [outcome] = await Promise.allSettled([leaving]);
      gate.open();
      await expectBalances(100, 100);
      expect([outcome, await left]).toMatchObject([{ reason: CANNOT_COMMIT }, CANNOT_COMMIT]);
    },
  );

  it('commits two levels of nested transactions, except one that fails', async () => {
    await run((tx) =>
      tx.$transaction(async (inner) => {
        await inner.$transaction((innermost) => write(innermost, 1, 0));
        const failing = inner.$transaction((innermost) => write(innermost, 2, 0).then(() => write(innermost, '', 0)));
        await expect(failing).rejects.toThrow(/Invalid/);
      }),
    );
    await expectBalances(0, 100);
  });

  it.each([0, 1, 2])('ends although an invalid query follows %i that were not awaited', async (count) => {
    let left: Promise<unknown> | undefined;
    await run(async (tx) => {
      await write(tx, 1, 0);
      left = (async () => {
        for (let i = 0; i < count; i++) await Promise.allSettled([tx.account.findMany()]);
        await Promise.allSettled([write(tx, 'not a number', 0)]);
      })();
    });
    await left;
    await expectBalances(0, 100);
  });

  it('does not skip a write that follows a failing query in the same tick', async () => {
    const [outcome] = await Promise.allSettled([
      run(async (tx) => {
        const failing = tx.account.updateMany({ where: { id: 1 }, data: { id: 2 } }).catch(() => undefined);
        return (await Promise.all([write(tx, 2, 0), failing]))[0];
      }),
    ]);
    // On PostgreSQL, the failure aborts the transaction.
    expect(outcome).toMatchObject(engine === 'postgres' ? { status: 'rejected' } : { value: { count: 1 } });
    await expectBalances(100, engine === 'postgres' ? 100 : 0);
  });

  it('refuses COMMIT in an array of queries', async () => {
    const committing = run((tx) => tx.$transaction([write(tx, 1, 0), tx.$executeRawUnsafe('COMMIT')]));
    await expect(committing).rejects.toMatchObject(CANNOT_COMMIT);
    await expectBalances(100, 100);
  });

  it.each(['commits', 'rolls back'])('%s the queries that are passed to $transaction() as an array', async (end) => {
    await client.close();
    client = await openClient('Prisma', bank.url, 2);
    let results: unknown;
    const [outcome] = await Promise.allSettled([
      run(async (tx) => {
        results = await tx.$transaction([write(tx, 1, 0), write(tx, 2, 0)]);
        if (end === 'rolls back') throw new Error('declined');
      }),
    ]);
    expect([outcome.status, results]).toEqual([
      end === 'commits' ? 'fulfilled' : 'rejected',
      [{ count: 1 }, { count: 1 }],
    ]);
    await (end === 'commits' ? expectBalances(0, 0) : expectBalances(100, 100));
  });
});
