// The ways in which NestJS applications use $extends().
import { fencedTransaction, prismaTransactions } from 'nestjs-locked/fencing';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../../support/fencing/leases.fixture.js';
import { UNCHANGED } from '../describe-joining.js';
import {
  add,
  type Hook,
  inQueue,
  type Model,
  onUpdate,
  type Prisma,
  type PrismaClass,
  rollBack,
  run,
  usePrisma,
  VERSIONS,
} from './joined.fixture.js';

/** Defines a service, whose `write` must add 10 to the first account. */
type Shape = (Base: PrismaClass) => new () => Prisma & { write(): Promise<unknown> };

const TEN = { data: { balance: { increment: 10 } } };
const ADD_TEN = onUpdate(({ args, query }) => query({ ...args, ...TEN }));

const SHAPES: Record<string, Shape> = {
  'a constructor that returns the extended client': (Base) =>
    class extends Base {
      constructor(...args: []) {
        super(...args);
        return this.$extends(ADD_TEN) as this;
      }

      write() {
        return add(this);
      }
    },
  'Object.assign(this, this.$extends())': (Base) =>
    class extends Base {
      constructor(...args: []) {
        super(...args);
        Object.assign(this, this.$extends(ADD_TEN));
      }

      write() {
        return add(this);
      }
    },
  'a nested transaction after Object.assign()': (Base) =>
    class extends SHAPES['Object.assign(this, this.$extends())']!(Base) {
      override write() {
        return this.$transaction((tx) => add(tx));
      }
    },
  'one replaced model': (Base) =>
    class extends Base {
      constructor(...args: []) {
        super(...args);
        Object.defineProperty(this, 'account', { value: this.$extends(ADD_TEN).account, configurable: true });
      }

      write() {
        return add(this);
      }
    },
  'an extended client in a field': (Base) =>
    class extends Base {
      readonly extended = this.$extends(ADD_TEN);

      write() {
        return this.extended.$transaction([add(this.extended), this.$queryRawUnsafe('SELECT 1')]);
      }
    },
  'a client per call': (Base) =>
    class extends Base {
      forTenant(id: number) {
        return this.$extends(onUpdate(({ query }) => query({ where: { id }, ...TEN })));
      }

      write() {
        return this.forTenant(1).$transaction((tx) => add(tx, 2));
      }
    },
  'a soft delete that calls the base client': (Base) =>
    class extends Base {
      readonly #delete: Hook = ({ args }) => this.account.update({ ...args, ...TEN });
      readonly extended = this.$extends({ query: { account: { delete: this.#delete } } });

      write() {
        return this.extended.account.delete({ where: { id: 1 } });
      }
    },
  'a method that calls $parent': (Base) =>
    class extends Base {
      write() {
        return add(this.$extends(ADD_TEN).$extends({}).$parent);
      }
    },
  // Prisma itself ignores such a getter.
  'a getter named like a model': (Base) =>
    class extends Base {
      readonly extended = this.$extends(ADD_TEN);

      override get account(): Model {
        return this.extended.account;
      }

      write() {
        return this.account.findUniqueOrThrow({ where: { id: 1 } }).then(() => add(this.extended));
      }
    },
};

const bank = useBank('postgres');

describe.each(VERSIONS)('a service that extends Prisma %i', (_, folder) => {
  const open = usePrisma(folder, bank);

  it.each(Object.entries(SHAPES))('joins with %s, which also works outside a transaction', async (_, shape) => {
    const service = await open(shape);
    await rollBack(service, () => service.write());
    expect(await bank.balances()).toEqual(UNCHANGED);
    await run(service, () => service.write());
    await service.write();
    expect(await bank.balances()).toEqual([120, 100, 100]);
  });
});

describe.each(VERSIONS)('joined Prisma %i', (_, folder) => {
  const open = usePrisma(folder, bank);

  it("joins a hook that uses the base client if a queue runs the query of a nested transaction's tx", async () => {
    const prisma = await open();
    const extended = prisma.$extends(onUpdate(() => add(prisma)));
    await rollBack(prisma, () => extended.$transaction((tx) => inQueue(() => add(tx))));
    expect(await bank.balances()).toEqual(UNCHANGED);
  });

  it("keeps an assignment to a nested transaction's tx from the client", async () => {
    const prisma = await open();
    await run(prisma, () => prisma.$transaction((tx) => Promise.resolve(Reflect.set(tx, 'builder', 1))));
    expect(Reflect.get(prisma, 'builder')).toBeUndefined();
  });

  it('prefers a model to a getter of that name, as Prisma does', async () => {
    const prisma = await open(SHAPES['a getter named like a model']);
    await run(prisma, () => add(prisma));
    expect(await bank.balances()).toEqual([101, 100, 100]);
  });

  it("refuses a query if a custom client's `tx` is not that of Prisma", async () => {
    const prisma = await open();
    const { client, query } = prismaTransactions(prisma);
    const transaction = (work: (tx: Prisma) => Promise<unknown>) =>
      prisma.$transaction((tx) => work({ $queryRawUnsafe: (sql: string) => tx.$queryRawUnsafe(sql) } as Prisma));
    const call = createLocker().using('key', (lease) =>
      fencedTransaction({ client, query, transaction }, lease, () => add(prisma)),
    );
    await expect(call).rejects.toThrow('has no `tx` of Prisma');
    expect(await bank.balances()).toEqual(UNCHANGED);
  });
});
