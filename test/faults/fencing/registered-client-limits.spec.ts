import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { jest } from '@jest/globals';
import { DataSource } from 'typeorm';
import { Locked, memory } from 'nestjs-locked';
import { fencedTransaction } from 'nestjs-locked/fencing';
import { currentTransaction } from 'nestjs-locked/typeorm';
import { withSql } from '../../support/clients/with-sql.js';
import { ENGINES, listClients, useBank } from '../../support/fencing/bank.fixture.js';
import { createLocker } from '../../support/fencing/leases.fixture.js';
import { type OpenClient, openClient } from '../../support/fencing/open-client.mjs';
import { boot } from '../../support/nest/application.js';
import { IS_FULL_RUN } from '../../support/rounds.js';
import { isSelected } from '../../support/versions.js';

describe.each(ENGINES)('a registered client on %s', (engine) => {
  const bank = useBank(engine);
  let client: OpenClient;

  beforeEach(async () => {
    client = await openClient('the plain driver', bank.url, 8);
  });
  afterEach(async () => {
    jest.restoreAllMocks();
    await client.close();
  });

  it('checks new keys concurrently without a conflict', async () => {
    const locker = createLocker();
    const run = (key: string) =>
      locker.using(key, (lease) => fencedTransaction(client.transactions, lease, () => client.read(1)));
    await run('first');
    const transaction = jest.spyOn(client.transactions, 'transaction');
    await Promise.all(Array.from({ length: 64 }, (_, i) => run(`new:${i}`)));
    expect(transaction).toHaveBeenCalledTimes(64);
  });

  // Takes seconds. Drizzle wraps the driver's errors, so the quick run has the harder case.
  it.each(IS_FULL_RUN ? listClients(engine) : ['Drizzle'])(
    'retries a check that timed out on the row of an earlier holder, and runs the callback once, with %s',
    async (name) => {
      await client.close();
      client = await openClient(name, bank.url, 1);
      const lease = await createLocker().acquire('account:1');
      // The timeouts follow `lengthMs`. This keeps them short, although the lease must survive a busy machine.
      Object.defineProperty(lease, 'lengthMs', { value: 2_500 });
      const counts = { attempts: 0, calls: 0 };
      await fencedTransaction(client.transactions, lease, () => client.read(1));
      await withSql(bank.adminUrl, async (send) => {
        await send('BEGIN');
        await send('UPDATE nestjs_locked_fences SET raised = raised + 1');
        const transaction: OpenClient['transactions']['transaction'] = async (work) => {
          if (++counts.attempts === 2) await send('COMMIT');
          return await client.transactions.transaction(work);
        };
        await fencedTransaction({ ...client.transactions, transaction }, lease, () => client.write(1, ++counts.calls));
      });
      // With its `transaction` method replaced, Prisma needs a third one to confirm the commit.
      expect(counts).toEqual({ attempts: name.includes('Prisma') && engine === 'postgres' ? 3 : 2, calls: 1 });
      expect(await bank.balances()).toEqual([1, 100, 100]);
    },
  );

  it('explains an idle timeout that only the last check notices', async () => {
    const lease = await createLocker().acquire('idle');
    Object.defineProperty(lease, 'lengthMs', { value: 2_500 });
    const idling = fencedTransaction(client.transactions, lease, async (tx) => {
      await client.write(1, 0);
      const { connection = tx } = (engine === 'postgres' ? {} : tx) as { connection?: object };
      await new Promise((resolve) => (connection as NodeJS.EventEmitter).once('error', resolve));
    });
    await expect(idling).rejects.toMatchObject({
      code: 'LOCK_BACKEND',
      outcome: 'not-applied',
      message: expect.stringMatching(/idle/),
    });
    expect(await bank.balances()).toEqual([100, 100, 100]);
  });

  it.each([
    [
      'its own error, although the connection is closed',
      new Error('declined', { cause: { code: 'ECONNRESET' } }),
      true,
    ],
    ["another socket's error", Object.assign(new Error('socket hang up'), { code: 'ECONNRESET' }), false],
  ])('keeps %s if the lease is lost', async (_, error, closesConnection) => {
    const lease = await createLocker().acquire('lost', { maxHold: 2_000 });
    const failing = fencedTransaction(client.transactions, lease, async (tx) => {
      const kill = engine === 'postgres' ? 'SELECT pg_terminate_backend(pg_backend_pid())' : 'KILL CONNECTION_ID()';
      if (closesConnection) await Promise.allSettled([client.transactions.query(tx, kill)]);
      await once(lease.signal, 'abort');
      throw error;
    });
    await expect(failing).rejects.toBe(error);
  });

  if (engine !== 'postgres') {
    it('returns the result if the connection is lost after COMMIT', async () => {
      const warn = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
      const query: OpenClient['transactions']['query'] = async (tx, sql) => {
        const result = await client.transactions.query(tx, sql);
        if (sql === 'COMMIT') (tx as { destroy(): void }).destroy();
        return result;
      };
      const lease = await createLocker().acquire('lost');
      expect(
        await fencedTransaction({ ...client.transactions, query }, lease, () => client.write(1, 0).then(() => 'done')),
      ).toBe('done');
      expect(await bank.balances()).toEqual([0, 100, 100]);
      expect(warn).toHaveBeenCalledWith(expect.objectContaining({ id: 'sql-error-after-commit' }));
    });
  }

  if (engine === 'mysql') {
    it.each([
      [undefined, 28_800],
      [true, 7],
    ])(
      'TypeORM with mysqlIdleTimeout: %s has a wait_timeout of %i s, and restores it',
      async (mysqlIdleTimeout, seconds) => {
        const READ = 'SELECT CAST(@@wait_timeout AS CHAR) AS seconds';
        class Service {
          @Locked('key', { lease: '7s', transaction: true })
          async read(): Promise<unknown> {
            return await currentTransaction().query(READ);
          }
        }
        const extra = { allowPublicKeyRetrieval: true };
        const dataSource = await new DataSource({ type: 'mysql', url: bank.url, poolSize: 1, extra }).initialize();
        const providers = [Service, { provide: DataSource, useValue: dataSource }];
        const app = await boot({ providers }, { backend: memory(), mysqlIdleTimeout });
        try {
          expect(await app.get(Service).read()).toEqual([{ seconds: String(seconds) }]);
          expect(await dataSource.query(READ)).toEqual([{ seconds: '28800' }]);
        } finally {
          await Promise.all([app.close(), dataSource.destroy()]);
        }
      },
    );
  }

  if (isSelected('prisma-7')) {
    it("outlasts Prisma's own limits of 5 s for a transaction and 2 s for a connection", async () => {
      const locker = createLocker();
      const runs = ['Prisma', 'Prisma and nestjs-cls'].map(async (name, i) => {
        const prisma = await openClient(name, bank.url, 1);
        const run = (key: string, work: () => Promise<unknown>) =>
          locker.using(key, (lease) => fencedTransaction(prisma.transactions, lease, work));
        const slow = () => sleep(5_500).then(() => prisma.write(i + 1, 0));
        try {
          await Promise.all([run(`slow:${i}`, slow), run(`waiting:${i}`, () => prisma.read(3))]);
        } finally {
          await prisma.close();
        }
      });
      await Promise.all(runs);
      expect(await bank.balances()).toEqual([0, 0, 100]);
    });
  }
});
