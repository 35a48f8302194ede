import { fencedTransaction, prismaTransactions } from 'nestjs-locked/fencing';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../../support/fencing/leases.fixture.js';
import { importTool } from '../../../../support/fencing/open-client.mjs';
import { caught, decline } from '../../../../support/fixtures/unit-of-work.fixture.js';
import { refusalOf } from '../../../../support/refusal-of.js';

interface Prisma {
  readonly account: Record<'update' | 'count', (args?: object) => Promise<unknown>>;
  $transaction(work: ((tx: Prisma) => Promise<unknown>) | unknown[]): Promise<unknown>;
  $queryRawUnsafe(sql: string): Promise<unknown>;
  $extends(extension: object): Prisma;
  $disconnect(): Promise<void>;
}

const bank = useBank('postgres');
const warnings = captureWarnings();
let prisma: Prisma;

const add = (on: Prisma) => on.account.update({ where: { id: 1 }, data: { balance: { increment: 1 } } });
const run = (strict: boolean, work: (tx: Prisma) => Promise<unknown>, on = prisma) =>
  createLocker(strict ? {} : { strict }).using('key', (lease) =>
    fencedTransaction(prismaTransactions(on), lease, work),
  );

beforeEach(async () => {
  const tools = (await importTool('prisma/open-prisma.mjs')) as { openPrisma(...args: unknown[]): Promise<Prisma> };
  prisma = await tools.openPrisma(bank.url, 3);
});
afterEach(() => prisma.$disconnect());

it("refuses an extension's own transaction, also without strict", async () => {
  const update = ({ args, query }: { args: object; query: (args: object) => unknown }) =>
    prisma.$transaction([query(args)]);
  const extended = prisma.$extends({ query: { account: { update } } });
  await expect(run(false, (tx) => caught(add(tx)), extended)).rejects.toThrow(/A Prisma extension.*set_config/);
  expect(await bank.balances()).toEqual([100, 100, 100]);
});

describe('strict with a registered PrismaClient', () => {
  async function afterRollback(strict: boolean, task: () => Promise<unknown>): Promise<unknown> {
    let late: unknown;
    const call: Promise<unknown> = caught(
      run(strict, () => {
        late = call.then(task);
        return decline();
      }),
    );
    await call;
    return await late;
  }

  it('refuses a write under an inner lock', async () => {
    const mistake = () => createLocker().using('inner', () => caught(add(prisma)));
    await run(false, mistake);
    await expect(run(true, mistake)).rejects.toMatchObject(refusalOf('fencing-inner-lock'));
    expect(await bank.balances()).toEqual([101, 100, 100]);
  });

  it("refuses a write, but not a read, on the caller's own transaction", async () => {
    expect(await prisma.$transaction((tx) => run(true, () => tx.account.count()))).toBe(3);
    const mistake = (strict: boolean) => prisma.$transaction((tx) => run(strict, () => caught(add(tx))));
    await mistake(false);
    await expect(mistake(true)).rejects.toMatchObject(refusalOf('fencing-caller-transaction'));
    expect(await bank.balances()).toEqual([101, 100, 100]);
    expect(warnings).toEqual([expect.stringContaining('from outside its fenced transaction')]);
  });

  it.each([
    ['a query', () => add(prisma)],
    ['a batch', () => prisma.$transaction([add(prisma)])],
    ['an interactive transaction', () => prisma.$transaction(add)],
  ])('refuses %s that writes after the rollback', async (_, write) => {
    await afterRollback(false, write);
    await expect(afterRollback(true, write)).rejects.toMatchObject(refusalOf('fencing-write-after-rollback'));
    expect(await bank.balances()).toEqual([101, 100, 100]);
  });

  it('accepts a transaction that only reads after the rollback', async () => {
    expect(await afterRollback(true, () => prisma.$transaction((tx) => tx.account.count()))).toBe(3);
  });
});
