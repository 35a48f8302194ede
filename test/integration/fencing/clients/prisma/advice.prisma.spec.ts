// Each test has a refused program, checks the first advice of its error, and then runs the program with that advice taken.

import { clsTransactions, currentTransaction, fencedTransaction } from 'nestjs-locked/fencing';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../../support/fencing/leases.fixture.js';
import { createHost, importTool, openClient } from '../../../../support/fencing/open-client.mjs';
import { add, onUpdate, type Prisma, run } from './joined.fixture.js';

const SET_TENANT = "SELECT set_config('app.tenant', 'eu', true)";
const READ_TENANT = "SELECT current_setting('app.tenant') AS tenant";

const bank = useBank('postgres');
let client: Awaited<ReturnType<typeof openClient>>;

afterEach(() => client.close());

it('moves the reads beside a TransactionHost into the transaction too', async () => {
  client = await openClient('Prisma and nestjs-cls', bank.url, 2);
  const runOnHost = (work: () => Promise<unknown>) =>
    createLocker().using('key', (lease) => fencedTransaction(client.transactions, lease, work));
  await expect(runOnHost(() => client.writeInjected!(1, 0))).rejects.toThrow(
    'all reads and writes through `txHost.tx`',
  );

  const increment = async () => await client.write(1, (await client.read(1)) + 1);
  await runOnHost(() => increment().then(increment));
  expect(await bank.balances()).toEqual([102, 100, 100]);
});

describe('an extension for row-level security', () => {
  let prisma: Prisma;
  let extended: Prisma;

  beforeEach(async () => {
    client = await openClient('Prisma', bank.url, 1);
    prisma = client.transactions.client as Prisma;
    extended = prisma.$extends(
      onUpdate(({ args, query }) => prisma.$transaction([prisma.$queryRawUnsafe(SET_TENANT), query(args)])),
    );
  });

  async function addAsTenant(on: Prisma): Promise<unknown> {
    await on.$queryRawUnsafe(SET_TENANT);
    await add(on);
    return await on.$queryRawUnsafe(READ_TENANT);
  }

  /** The pool has one connection, so the query outside the transaction shows what its next user gets. */
  async function expectTenantOnlyInside(transaction: Promise<unknown>): Promise<void> {
    expect(await transaction).toEqual([{ tenant: 'eu' }]);
    expect(await prisma.$queryRawUnsafe(READ_TENANT)).toEqual([{ tenant: '' }]);
    expect(await bank.balances()).toEqual([101, 100, 100]);
  }

  it('is replaced with a setting that ends with the transaction', async () => {
    await expect(run(extended, () => add(extended))).rejects.toThrow('set_config(name, value, true)');
    await expectTenantOnlyInside(run(prisma, () => addAsTenant(prisma)));
  });

  it('is replaced in the same way under nestjs-cls', async () => {
    const tools = (await importTool('prisma/open-prisma.mjs')) as {
      TransactionalAdapterPrisma: new (options: object) => object;
    };

    const runOnHost = async (registered: Prisma, work: (tx: Prisma) => Promise<unknown>) => {
      const host = await createHost(registered, new tools.TransactionalAdapterPrisma({ prismaInjectionToken: 'db' }));
      return await createLocker().using('key', (lease) =>
        fencedTransaction(clsTransactions(host), lease, () => work(currentTransaction(registered))),
      );
    };

    await expect(runOnHost(extended, add)).rejects.toThrow(
      'set_config(name, value, true) on currentTransaction(prisma)',
    );
    await expectTenantOnlyInside(runOnHost(prisma, addAsTenant));
  });
});
