import { jest } from '@jest/globals';
import { createObserveModule } from '@nestjs/observe';
import { detached } from 'nestjs-locked';
import { currentTransaction, fencedTransaction, joinTransactions, prismaTransactions } from 'nestjs-locked/fencing';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { importTool } from '../../../../support/fencing/open-client.mjs';
import { refusalOf } from '../../../../support/refusal-of.js';
import { DECLINED, describeJoining, UNCHANGED } from '../describe-joining.js';
import { VERSIONS } from './joined.fixture.js';

type Query = Promise<{ balance: number }> & { orders(): Promise<unknown> };
type Model = Record<'update' | 'create' | 'findUnique' | 'deposit', (args: object) => Query>;

/** The generated types exist only after the installation. `recipe.prisma.spec.ts` compiles against them. */
interface Prisma {
  readonly account: Model;
  readonly order: Model;
  $transaction(work: ((tx: Prisma) => PromiseLike<unknown>) | unknown[], options?: object): Promise<unknown>;
  $queryRawUnsafe(sql: string): Promise<unknown>;
  $executeRaw(sql: TemplateStringsArray, ...values: unknown[]): Promise<number>;
  $extends(extension: object): Prisma;
  $disconnect(): Promise<void>;
}

const increment = (id: number) => ({ where: { id }, data: { balance: { increment: 1 } } });

function defineService(PrismaClient: new () => Prisma) {
  return class PrismaService extends PrismaClient {
    readonly #id = 1;
    readonly saved = this.account;
    readonly addInArrow = () => this.account.update(increment(this.#id));

    addInMethod() {
      return this.account.update(increment(this.#id));
    }

    addWithSuper() {
      return super.$transaction((tx) => tx.account.update(increment(this.#id)));
    }
  };
}

const bank = useBank('postgres', { orders: 'CREATE TABLE orders (id int PRIMARY KEY, owner int)' });
const otherBank = useBank('postgres');
const warnings = captureWarnings();

describe.each(VERSIONS)('a registered service that extends Prisma %i', (_, folder) => {
  let Service: ReturnType<typeof defineService> | undefined;
  let prisma: InstanceType<NonNullable<typeof Service>>;
  const opened: Prisma[] = [];
  const add = (id: number, on: Prisma = prisma) => on.account.update(increment(id));

  async function open(url: string): Promise<typeof prisma> {
    const tools = (await importTool(`${folder}/open-prisma.mjs`)) as {
      openPrisma(
        url: string,
        size: number,
        extend: (PrismaClient: new () => Prisma) => unknown,
      ): Promise<typeof prisma>;
    };
    const client = await tools.openPrisma(url, 4, (PrismaClient) => (Service ??= defineService(PrismaClient)));
    opened.push(client);
    await client.$queryRawUnsafe('SELECT 1');
    return client;
  }

  beforeAll(async () => {
    prisma = await open(bank.url);
  }, 600_000);
  afterAll(() => Promise.all(opened.map((client) => client.$disconnect())));

  const { run, rollBack, locks } = describeJoining(bank, warnings, () => ({
    transactions: prismaTransactions(prisma),
    add,
    read: async (id) => (await prisma.account.findUnique({ where: { id } })).balance,
    nest: (work, isSerializable) =>
      prisma.$transaction((tx) => work((id) => add(id, tx)), {
        maxWait: 30_000,
        timeout: 30_000,
        ...(isSerializable && { isolationLevel: 'Serializable' }),
      }),
  }));
  const copyOf = (client: Prisma): Prisma => Object.assign(Object.create(Service!.prototype) as object, client);
  const runOn = (client: Prisma, work: () => Promise<unknown>) =>
    locks().using('key', (lease) => fencedTransaction(prismaTransactions(client), lease, work));

  it.each<[string, () => Promise<unknown>]>([
    ['a model in a field', () => prisma.saved.update(increment(1))],
    ['its own method', () => prisma.addInMethod()],
    ['its own arrow function', () => prisma.addInArrow()],
    ['a call on super', () => prisma.addWithSuper()],
    ['a fluent call', () => add(1).orders()],
    ['raw SQL', () => prisma.$executeRaw`UPDATE accounts SET balance = balance + 1 WHERE id = ${1}`],
    ['an array of queries', () => prisma.$transaction([add(1).orders(), prisma.$queryRawUnsafe('SELECT 1')])],
  ])('joins with %s, which also works outside a transaction', async (_, write) => {
    await rollBack(async () => {
      await write();
      expect(await add(1, currentTransaction(prisma))).toMatchObject({ balance: 102 });
    });
    await write();
    expect(await bank.balances()).toEqual([101, 100, 100]);
  });

  it('keeps an array of queries atomic outside a transaction', async () => {
    await expect(prisma.$transaction([add(1), add(4)])).rejects.toMatchObject({ code: 'P2025' });
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  it('uses no savepoint at any depth', async () => {
    const nestTwice = () =>
      prisma.$transaction((tx) => tx.$transaction(() => Promise.reject(DECLINED)).catch(() => add(1)));
    await expect(run(nestTwice)).rejects.toMatchObject({ name: 'LockUsageError', cause: DECLINED });
  });

  it('supports spies', async () => {
    const spies = [
      jest.spyOn(prisma.account, 'update'),
      jest.spyOn(prisma, '$transaction'),
      jest.spyOn(prisma, 'addInMethod'),
    ];
    const write = () => prisma.$transaction([prisma.addInMethod()]);
    await rollBack(write);
    await write();
    // The fenced transaction is a call of $transaction() too.
    expect(spies.map(({ mock }) => mock.calls.length)).toEqual([2, 3, 2]);
    jest.spyOn(prisma.account, 'update').mockResolvedValue({ balance: 7 });
    expect(await run(() => add(1))).toEqual({ balance: 7 });
    for (const spy of spies) spy.mockRestore();
    await rollBack(write);
    await write();
    expect(await bank.balances()).toEqual([102, 100, 100]);
  });

  it('joins with a registered $extends() client, and runs its extensions once', async () => {
    const update = jest.fn(({ args, query }: { args: object; query: (args: object) => unknown }) => query(args));
    function deposit(this: Model, args: object) {
      return this.update(args);
    }
    const extended = prisma
      .$extends({ query: { account: { update } } })
      .$extends((client: Prisma) => client.$extends({ model: { account: { deposit } } }));
    const write = () => Promise.all([add(1, extended), extended.account.deposit(increment(2))]);
    await expect(runOn(extended, () => write().then(() => Promise.reject(DECLINED)))).rejects.toBe(DECLINED);
    await runOn(extended, write);
    await expect(runOn(extended, () => add(3).then(() => Promise.reject(DECLINED)))).rejects.toBe(DECLINED);
    expect(update).toHaveBeenCalledTimes(4);
    expect(await bank.balances()).toEqual([101, 101, 100]);
  });

  it('joins with an unregistered $extends() client', async () => {
    const extended = prisma.$extends({});
    for (const write of [
      () => add(1, extended),
      () => add(1, extended).orders(),
      () => extended.$transaction((tx) => add(1, tx)),
    ])
      await rollBack(write);
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  it('joins a query that was built before the call, unless it has already started', async () => {
    const [plain, fluent, batched, started] = [add(1), add(1).orders(), add(1), add(2)];
    for (const write of [() => plain, () => fluent, () => prisma.$transaction([batched])]) await rollBack(write);
    await started;
    await run(() => started);
    expect(await bank.balances()).toEqual([100, 101, 100]);
  });

  it.each<[string, () => unknown]>([
    ['the Proxy of @nestjs/observe', () => createObserveModule().ObserveInstrument!.instanceDecorator(prisma)],
    ['a copy, as NestJS makes for forwardRef()', () => copyOf(prisma)],
  ])('joins if the provider is %s', async (_, provide) => {
    const injected = provide() as Prisma;
    const write = async () => {
      await add(1, injected);
      await injected.$executeRaw`UPDATE accounts SET balance = 0 WHERE id = 2`;
      await injected.$transaction((tx) => add(3, tx));
      throw DECLINED;
    };
    await expect(runOn(injected, write)).rejects.toBe(DECLINED);
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  it('keeps two databases apart', async () => {
    const other = await open(otherBank.url);
    const addToBoth = () => Promise.all([add(1), add(1, other)]);
    await rollBack(() => runOn(other, addToBoth).then(addToBoth));
    expect([await bank.balances(), await otherBank.balances()]).toEqual([UNCHANGED, [102, 100, 100]]);
    expect(warnings).toEqual([]);
  });

  it.each<[string, (second: Prisma) => Promise<unknown>]>([
    ['through an unregistered second instance', (second) => add(1, second)],
    ['in a transaction of such an instance', (second) => second.$extends({}).$transaction((tx) => add(1, tx))],
  ])('refuses a write %s, except in detached()', async (_, write) => {
    const second = await open(bank.url);
    const call = run(() => write(second).catch(() => add(2)));
    await expect(call).rejects.toMatchObject(refusalOf('fencing-second-instance'));
    expect(await bank.balances()).toEqual(UNCHANGED);
    await rollBack(() => detached(async () => await write(second)));
    expect(await bank.balances()).toEqual([101, 100, 100]);
  });

  it('joins if the copy for forwardRef() is made before the registration', async () => {
    const copy = copyOf(await open(bank.url));
    const write = () => copy.$executeRaw`UPDATE accounts SET balance = 0`.then(() => Promise.reject(DECLINED));
    await expect(runOn(copy, write)).rejects.toBe(DECLINED);
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  it('is refused by joinTransactions(), and so is its class', () => {
    const advice = /needs an instance of the Pool of pg.*register it with prismaTransactions/;
    // @ts-expect-error: only a pool is accepted
    expect(() => joinTransactions(prisma)).toThrow(advice);
    // @ts-expect-error: only a pool is accepted
    expect(() => joinTransactions(Service!)).toThrow(advice);
  });
});
