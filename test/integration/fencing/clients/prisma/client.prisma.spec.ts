import { setTimeout as sleep } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { detached } from '../../../../../lib/core/index.js';
import { fencedTransaction, prismaTransactions } from '../../../../../lib/fencing/index.js';
import { captureWarnings } from '../../../../support/capture-warnings.js';
import { withSql } from '../../../../support/clients/with-sql.js';
import { ENGINES, useBank } from '../../../../support/fencing/bank.fixture.js';
import { createLocker } from '../../../../support/fencing/leases.fixture.js';
import { type OpenClient, openClient } from '../../../../support/fencing/open-client.mjs';
import { runNode } from '../../../../support/processes/run-node.js';
import { IS_FULL_RUN } from '../../../../support/rounds.js';
import { startPostgres } from '../../../../support/servers/sql-server.js';

interface Operation {
  readonly args: object;
  readonly query: (args: object) => Promise<unknown>;
}

interface Prisma {
  readonly account: Record<'findMany' | 'updateMany', (args?: object) => Promise<unknown>>;
  $transaction<T>(work: ((tx: Prisma) => Promise<T>) | Promise<unknown>[], options?: object): Promise<T>;
  $queryRawUnsafe(sql: string): Promise<unknown>;
  $extends(extension: object): Prisma;
}

const SET_TENANT = "SELECT set_config('app.tenant', '1', true)";
const EMPTY = { data: { balance: 0 } };
const LEASE_MS = 2_500;
const POOL_SIZE = 3;

const bank = useBank('postgres');
const warnings = captureWarnings();
let client: OpenClient;
let prisma: Prisma;

async function open(name: string, url = bank.url): Promise<void> {
  client = await openClient(name, url, POOL_SIZE);
  prisma = client.transactions.client as Prisma;
}

async function run(
  work: (tx: Prisma) => Promise<unknown>,
  { key = 'key', on = client.transactions, locker = createLocker() } = {},
) {
  const lease = await locker.acquire(key);
  // Shortens the server's timeouts, without the risk of losing the lease on a busy machine.
  Object.defineProperty(lease, 'lengthMs', { value: LEASE_MS });
  try {
    return await fencedTransaction(on, lease, (tx) => work(tx as Prisma));
  } finally {
    await lease.release();
  }
}

afterEach(() => client.close());

describe.each(['Prisma', 'Prisma 6'])('%s with row-level security', (name) => {
  const extend = ($allOperations: (operation: Operation) => Promise<unknown>) =>
    prismaTransactions(prisma.$extends({ query: { $allModels: { $allOperations } } })) as OpenClient['transactions'];

  beforeAll(async () => {
    await bank.query('ALTER TABLE accounts ENABLE ROW LEVEL SECURITY');
    await bank.query("CREATE POLICY tenant ON accounts USING (id::text = current_setting('app.tenant', true))");
  });
  afterAll(() => bank.query('DROP POLICY tenant ON accounts; ALTER TABLE accounts DISABLE ROW LEVEL SECURITY'));
  beforeEach(() => open(name));

  it.each<[string, (operation: Operation) => Promise<unknown>]>([
    ['a batch', ({ args, query }) => prisma.$transaction([prisma.$queryRawUnsafe(SET_TENANT), query(args)])],
    [
      'an interactive transaction',
      ({ args }) => prisma.$transaction((tx) => tx.$queryRawUnsafe(SET_TENANT).then(() => tx.account.updateMany(args))),
    ],
  ])('refuses an extension that moves each query to %s', async (_, extension) => {
    const on = extend(extension);
    await (on.client as Prisma).account.updateMany({ data: { balance: 1 } });
    const call = run((tx) => tx.account.updateMany(EMPTY), { on });
    await expect(call).rejects.toThrow(/A Prisma extension.*set_config/);
    expect([await bank.balances(), warnings]).toEqual([[1, 100, 100], []]);
  });

  it('applies and rolls back the form that the manual shows, also with another extension', async () => {
    const on = extend(({ args, query }) => query(args));
    const empty = (tx: Prisma) => tx.$queryRawUnsafe(SET_TENANT).then(() => tx.account.updateMany(EMPTY));
    const failing = run((tx) => empty(tx).then(() => Promise.reject(new Error('declined'))), { on });
    await expect(failing).rejects.toThrow('declined');
    expect(await bank.balances()).toEqual([100, 100, 100]);
    await run(empty, { on });
    expect(await bank.balances()).toEqual([0, 100, 100]);
    expect(warnings).toEqual([]);
  });
});

describe.each([
  ...ENGINES.map((engine) => ['Prisma', engine] as const),
  ...(IS_FULL_RUN ? ['Prisma and nestjs-cls', 'Prisma 6'] : []).map((name) => [name, 'postgres'] as const),
] as const)('the pool of %s on %s', (name, engine) => {
  const server = engine === 'postgres' ? bank : useBank(engine);
  const mistakes: Record<string, (readOutside: () => Promise<void>, tx: Prisma) => Promise<unknown>> = {
    'waits for a second connection': (readOutside) => readOutside(),
    'waits for one, and catches the errors': (readOutside) => Promise.allSettled([readOutside()]),
    ...(name === 'Prisma' && { 'waits for one in a savepoint': (readOutside, tx) => tx.$transaction(readOutside) }),
  };

  beforeEach(() => open(name, server.url));

  it.each(Object.entries(mistakes))('recovers if every transaction %s', async (_, mistake) => {
    let [started, onFull] = [0, (): void => undefined];
    const full = new Promise<void>((resolve) => (onFull = resolve));
    const readOutside = async (id: number): Promise<void> => {
      await client.write(id, 1);
      if (++started === POOL_SIZE) onFull();
      await full;
      await detached(async () => await prisma.account.findMany());
      await client.write(id, 0);
    };
    const calls = [1, 2, 3].map((id) => run((tx) => mistake(() => readOutside(id), tx), { key: `key:${id}` }));
    const reason = { code: 'LOCK_BACKEND', message: expect.stringMatching(/instead of currentTransaction\(\)/) };
    // The first failure frees a connection, so a call that has been idle for less time may still commit.
    const outcomes = await Promise.allSettled(calls);
    const failures = outcomes.filter(({ status }) => status === 'rejected');
    expect(failures).not.toEqual([]);
    expect(failures).toMatchObject(failures.map(() => ({ reason })));
    expect(await server.balances()).toEqual(outcomes.map(({ status }) => (status === 'rejected' ? 100 : 0)));
    await Promise.all([1, 2, 3].map((id) => run(() => client.write(id, 7), { key: `key:${id}` })));
    expect(await server.balances()).toEqual([7, 7, 7]);
  });

  it('lets a transaction that keeps working commit after several lease lengths', async () => {
    await run(async (tx) => {
      const seconds = (1.5 * LEASE_MS) / 1000;
      await tx.$queryRawUnsafe(
        engine === 'postgres' ? `SELECT 1 AS one FROM pg_sleep(${seconds})` : `SELECT SLEEP(${seconds})`,
      );
      for (let balance = 30; balance >= 0; balance--) await client.write(1, balance).then(() => sleep(100));
    });
    expect(await server.balances()).toEqual([0, 100, 100]);
  });
});

it('keeps a script alive until its stalled call has failed, and no longer', async () => {
  await open('Prisma');
  const result = await runNode(['test/integration/fencing/clients/prisma/stall.child.mjs', bank.url]);
  expect(result).toEqual({ code: 0, output: 'LOCK_BACKEND\n' });
});

it.each(['Prisma', 'Prisma 6'])(
  "reports a lost lease if a query of %s receives the server's last message",
  async (name) => {
    await open('Prisma');
    // The idle timeout of a paused holder sends such a message too, but only sometimes during a query.
    await bank.query(`CREATE OR REPLACE FUNCTION hang_up() RETURNS trigger LANGUAGE plpgsql AS
      'BEGIN PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(60); RETURN NULL; END'`);
    await bank.query('CREATE TRIGGER hang_up BEFORE UPDATE ON accounts EXECUTE FUNCTION hang_up()');
    const result = await runNode(['test/integration/fencing/clients/prisma/terminated.child.mjs', name, bank.url]);
    await bank.query('DROP TRIGGER hang_up ON accounts');
    expect(result).toEqual({ code: 0, output: 'LockLostError\n' });
  },
  600_000,
);

it('stops watching the connection when a call succeeds or fails', async () => {
  await open('Prisma');
  const query = jest.fn(client.transactions.query);
  const on = { ...client.transactions, query };
  await run(() => client.write(1, 0), { on });
  await expect(run(() => Promise.reject(new Error('declined')), { on })).rejects.toThrow('declined');
  query.mockClear();
  // This call is probed after the two others would have been.
  await run(
    async () => {
      while (!query.mock.calls.some(([, sql]) => sql === 'SELECT 1')) await client.read(1).then(() => sleep(100));
    },
    { on },
  );
  expect(new Set(query.mock.calls.map(([tx]) => tx).filter((tx) => tx !== prisma)).size).toBe(1);
});

it('warns that Prisma 6 without its engine leaks connections', async () => {
  await open('Prisma 6 without its engine');
  await run(() => client.write(1, 0));
  expect(warnings).toEqual([expect.stringMatching(/^NESTJS_LOCKED_SQL Prisma 6.*connection.*Upgrade to Prisma 7/)]);
});

describe.each(['Prisma', 'Prisma 6'])('the errors of %s', (name) => {
  it('retries a check that has waited too long for the fence', async () => {
    await open(name);
    await run(() => client.read(1));
    await withSql(bank.adminUrl, async (query) => {
      await query('BEGIN');
      await query('SELECT 1 FROM nestjs_locked_fences FOR UPDATE');
      const writing = run(() => client.write(1, 0));
      const attempts = new Set<unknown>();
      const countAttempts = async (): Promise<void> => {
        for (const end = Date.now() + 20_000; attempts.size < 2 && Date.now() < end;) {
          for (const row of await query('SELECT virtualtransaction AS id FROM pg_locks WHERE NOT granted'))
            attempts.add(row['id']);
          await sleep(20);
        }
        await query('ROLLBACK');
      };
      await Promise.all([writing, countAttempts()]);
      expect(attempts.size).toBe(2);
    });
    expect(await bank.balances()).toEqual([0, 100, 100]);
  });

  it('names a missing fence table', async () => {
    await open(name);
    const lease = await createLocker().acquire('key');
    await expect(
      fencedTransaction(client.transactions, lease, { table: 'missing' }, () => client.read(1)),
    ).rejects.toThrow(/The fence table `missing` does not exist/);
  });

  if (name === 'Prisma')
    it('reports an exhausted pool as transient', async () => {
      await open(name);
      await run(() => client.read(1));
      const transaction = (work: (tx: Prisma) => Promise<unknown>) => prisma.$transaction(work, { maxWait: 200 });
      const on = { ...client.transactions, transaction };
      const occupy = (count: number): Promise<unknown> =>
        count === 0
          ? run(() => client.read(1), { on })
          : (client.transactions.transaction(() => occupy(count - 1)) as Promise<unknown>);
      await expect(occupy(POOL_SIZE)).rejects.toMatchObject({
        code: 'LOCK_BACKEND',
        transient: true,
        message: expect.stringContaining('smaller than the pool'),
      });
    });

  it('reports an unreachable database as transient', async () => {
    const server = await startPostgres();
    await server.stop();
    await open(name, server.url);
    await expect(run(() => client.read(1))).rejects.toMatchObject({
      code: 'LOCK_BACKEND',
      transient: true,
      message: expect.stringContaining('cannot be reached'),
    });
  });
});
