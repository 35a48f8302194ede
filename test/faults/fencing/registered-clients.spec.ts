import { setImmediate } from 'node:timers/promises';
import { type Lease, StaleTokenError } from '../../../lib/core/index.js';
import { currentTransaction, fencedTransaction, guard } from '../../../lib/fencing/index.js';
import { getFirstRow } from '../../../lib/fencing/check/result-rows.js';
import { withSql } from '../../support/clients/with-sql.js';
import { IS_FULL_RUN } from '../../support/rounds.js';
import { until } from '../../integration/nest/support.js';
import { acquireOlderAndNewer, createLocker } from '../../integration/fencing/fencing.fixture.js';
import { ENGINES, listClients, useBank } from '../../integration/fencing/clients/bank.fixture.js';
import { type OpenClient, openClient } from '../../integration/fencing/clients/open-client.mjs';
import { allowWarnings } from '../../support/allow-warnings.js';

// Postgres.js prints the server's notices.
allowWarnings(/there is no transaction in progress/);

const UNCHANGED = [100, 100, 100];
const CANNOT_COMMIT = { code: 'LOCK_USAGE', message: expect.stringContaining('cannot commit') };

describe.each(ENGINES)('fenced transactions on %s', (engine) => {
  const bank = useBank(engine);
  const readSettings = {
    postgres: `SELECT concat(current_setting('idle_in_transaction_session_timeout'), ' ', current_setting('lock_timeout')) AS settings`,
    mariadb: `SELECT concat(@@idle_transaction_timeout, 's ', @@innodb_lock_wait_timeout, 's ', @@tx_read_only, @@autocommit) AS settings`,
    mysql: `SELECT concat(@@wait_timeout, 's ', @@innodb_lock_wait_timeout, 's ', @@transaction_read_only, @@autocommit) AS settings`,
  }[engine];

  describe.each(listClients(engine))('with %s', (name) => {
    let client: OpenClient;
    let lease: Lease;
    let initialSettings: unknown;
    const run = <T>(work: () => Promise<T>): Promise<T> => fencedTransaction(client.transactions, lease, work);
    const query = async (sql: string) =>
      getFirstRow(await client.transactions.query(currentTransaction(client.transactions), sql));
    const getPooledSettings = async (): Promise<unknown> => {
      let result: unknown;
      await client.transactions.transaction(async (tx) => (result = await client.transactions.query(tx, readSettings)));
      return getFirstRow(result)['settings'];
    };

    beforeAll(async () => {
      // With one connection, a test hangs if the previous one did not release it.
      client = await openClient(name, bank.url, 1);
      initialSettings = await getPooledSettings();
    });
    beforeEach(async () => {
      lease = await createLocker().acquire('account:1');
    });
    afterEach(async () => {
      const settings = await getPooledSettings();
      if (settings !== initialSettings) throw new Error(`Session settings leaked into the pool: ${String(settings)}`);
    });
    afterAll(() => client.close());

    it('commits, returns the result, and rolls back if the callback throws', async () => {
      expect(await run(() => client.write(1, 70).then(() => 'done'))).toBe('done');
      const error = new Error('declined');
      await expect(run(() => client.write(2, 0).then(() => Promise.reject(error)))).rejects.toBe(error);
      expect(await bank.balances()).toEqual([70, 100, 100]);
    });

    it('sets the server timeouts to the lease length', async () => {
      expect((await run(() => query(readSettings)))['settings']).toMatch(/^30s 30s/);
    });

    it('rejects a holder that is stale on any of its keys, before the callback runs', async () => {
      const locker = createLocker();
      const stale = await locker.acquire(['account:1', 'account:2']);
      lease = (await acquireOlderAndNewer('account:2')).newer;
      await run(() => client.write(2, 70));
      const writing = fencedTransaction(client.transactions, stale, () =>
        Promise.reject(new Error('The callback ran.')),
      );
      await expect(writing).rejects.toMatchObject({ code: 'LOCK_STALE_TOKEN', key: 'account:2' });
    });

    it('does not commit if the lease has ended', async () => {
      await expect(run(() => client.write(1, 0).then(() => lease.release()))).rejects.toThrow(/released/);
      expect(await bank.balances()).toEqual(UNCHANGED);
    });

    it('commits a tick once', async () => {
      const runTick = (tick: number, balance: number) =>
        fencedTransaction(client.transactions, lease, { tick: new Date(tick) }, () => client.write(1, balance));
      await runTick(60_000, 1);
      await expect(runTick(60_000, 2)).rejects.toThrow(StaleTokenError);
      expect(await bank.balances()).toEqual([1, 100, 100]);
      await runTick(120_000, 3);
      expect(await bank.balances()).toEqual([3, 100, 100]);
    });

    it('shares the row of a key with guard(), whatever characters the key has', async () => {
      const { older, newer } = await acquireOlderAndNewer(String.raw`a'b\'"; -- ? $1 :x é 🔒`);
      const check = (fence: Lease) =>
        withSql(bank.adminUrl, async (send) => {
          await send('BEGIN');
          const execute = async (sql: string, params: string[]) => {
            if (engine === 'postgres' && sql.startsWith('UPDATE'))
              return (await send(`${sql} RETURNING 1`, params)).length;
            await send(sql, params);
            return engine === 'postgres' ? 1 : Number((await send('SELECT ROW_COUNT() AS n'))[0]?.['n']);
          };
          await guard(fence, execute, { engine });
          await send('COMMIT');
        });
      await check(older);
      lease = newer;
      await run(() => client.write(1, 70));
      await expect(check(older)).rejects.toThrow(StaleTokenError);
    });

    it('rejects a token from another kind of backend, and leaves its fence unchanged', async () => {
      await bank.query(`INSERT INTO nestjs_locked_fences VALUES ('account:1', 'zookeeper', 7, 0)`);
      await expect(run(() => client.write(1, 0))).rejects.toThrow(/different kind of backend/);
      expect(Number((await bank.query('SELECT token FROM nestjs_locked_fences'))[0]?.['token'])).toBe(7);
    });

    it('explains a missing fence table', async () => {
      await expect(
        fencedTransaction(client.transactions, lease, { table: 'missing' }, () => client.write(1, 0)),
      ).rejects.toMatchObject({ code: 'LOCK_BACKEND', message: expect.stringMatching(/`missing` does not exist/) });
    });

    it('refuses to nest', async () => {
      await expect(run(() => run(() => client.write(1, 0)))).rejects.toThrow(/already open on this client/);
    });

    // Takes seconds. Drizzle wraps the driver's errors, so the quick run has the harder case.
    if (IS_FULL_RUN || name === 'Drizzle') {
      it('retries a check that timed out on the row of an earlier holder, and runs the callback once', async () => {
        // The timeouts follow `lengthMs`. This keeps them short, although the lease must survive a busy machine.
        Object.defineProperty(lease, 'lengthMs', { value: 2_500 });
        const counts = { attempts: 0, calls: 0 };
        await run(() => client.read(1));
        await withSql(bank.adminUrl, async (send) => {
          await send('BEGIN');
          await send('UPDATE nestjs_locked_fences SET raised = raised + 1');
          const transaction: OpenClient['transactions']['transaction'] = async (work) => {
            if (++counts.attempts === 2) await send('COMMIT');
            return await client.transactions.transaction(work);
          };
          await fencedTransaction({ ...client.transactions, transaction }, lease, () =>
            client.write(1, ++counts.calls),
          );
        });
        // With its `transaction` method replaced, Prisma needs a third one to confirm the commit.
        expect(counts).toEqual({ attempts: name.includes('Prisma') && engine === 'postgres' ? 3 : 2, calls: 1 });
        expect(await bank.balances()).toEqual([1, 100, 100]);
      });
    }

    it('reads what the previous holder of its second key committed while the check waited', async () => {
      const leases = await createLocker().acquire(['account:1', 'account:2']);
      const waiting =
        engine === 'postgres'
          ? `SELECT 1 FROM pg_locks WHERE NOT granted`
          : `SELECT 1 FROM information_schema.processlist WHERE info LIKE 'INSERT%${Buffer.from('account:2').toString('hex')}%'`;
      await withSql(bank.adminUrl, async (send) => {
        await send('BEGIN');
        await send(`INSERT INTO nestjs_locked_fences VALUES ('account:2', 'memory', 1, 1)`);
        await send('UPDATE accounts SET balance = 20 WHERE id = 2');
        const reading = fencedTransaction(client.transactions, leases, () => client.read(2));
        await until(async () => (await send(waiting)).length > 0);
        await send('COMMIT');
        expect(await reading).toBe(20);
      });
    });

    it('does not report success after the callback has sent ROLLBACK', async () => {
      await expect(
        run(() => query('UPDATE accounts SET balance = 0').then(() => query('ROLLBACK'))),
      ).rejects.toMatchObject(CANNOT_COMMIT);
      expect(await bank.balances()).toEqual(UNCHANGED);
    });

    if (/Knex|Sequelize|MikroORM/.test(name)) {
      it.each(['commit', 'rollback'] as const)('refuses tx.%s(), even if the callback catches that', async (method) => {
        const ending = run(async () => {
          await client.write(1, 0);
          const tx = currentTransaction(client.transactions) as Record<typeof method, () => Promise<void>>;
          await setImmediate()
            .then(() => tx[method]())
            .catch(() => undefined);
        });
        await expect(ending).rejects.toMatchObject(CANNOT_COMMIT);
        expect(await bank.balances()).toEqual(UNCHANGED);
      });
    }

    if (engine === 'postgres') {
      it('does not report success after the callback has caught a database error', async () => {
        const swallowing = run(async () => {
          await query('UPDATE accounts SET balance = 0');
          await query('INSERT INTO accounts VALUES (1, 0)').catch(() => undefined);
        });
        await expect(swallowing).rejects.toMatchObject(CANNOT_COMMIT);
        expect(await bank.balances()).toEqual(UNCHANGED);
      });
    } else {
      it('retries a check that is the victim of a deadlock, and keeps the connection until its session is restored', async () => {
        const leases = await createLocker().acquire(['account:1', 'account:2']);
        await fencedTransaction(client.transactions, leases, () => client.read(1));
        const lockFence = (key: string) => `SELECT 1 FROM nestjs_locked_fences WHERE resource = '${key}' FOR UPDATE`;
        await withSql(bank.adminUrl, async (send) => {
          await send('BEGIN');
          await send(`INSERT INTO accounts VALUES ${Array.from({ length: 50 }, (_, i) => `(${i + 10}, 0)`).join()}`);
          await send(lockFence('account:2'));
          const writing = fencedTransaction(client.transactions, leases, () => client.write(1, 70));
          const waiting = `SHOW GLOBAL STATUS LIKE 'Innodb_row_lock_current_waits'`;
          await until(async () => Number((await send(waiting))[0]?.['Value']) > 0);
          const nextUser = getPooledSettings();
          await send(lockFence('account:1'));
          await send('ROLLBACK');
          await writing;
          expect(await nextUser).toBe(initialSettings);
        });
        expect(await bank.balances()).toEqual([70, 100, 100]);
      });

      it.each([0, 1, 2])(
        'commits nothing if the callback catches a deadlock and writes %i more times',
        async (writes) => {
          await withSql(bank.adminUrl, async (send) => {
            // The server rolls back the smaller transaction.
            await send('BEGIN');
            await send(`INSERT INTO accounts VALUES ${Array.from({ length: 50 }, (_, i) => `(${i + 10}, 0)`).join()}`);
            await send('UPDATE accounts SET balance = 1 WHERE id = 2');
            // Another request waits for the pool's connection, and must not get it before its settings are restored.
            let enter = (): void => undefined;
            const nextUser = new Promise<void>((resolve) => (enter = resolve)).then(getPooledSettings);
            const swallowing = run(async () => {
              enter();
              await query('UPDATE accounts SET balance = 0 WHERE id = 1');
              const [other, own] = await Promise.allSettled([
                send('UPDATE accounts SET balance = 1 WHERE id = 1'),
                query('UPDATE accounts SET balance = 0 WHERE id = 2'),
              ]);
              expect([other.status, own.status]).toEqual(['fulfilled', 'rejected']);
              await send('ROLLBACK');
              for (let i = 0; i < writes; i++)
                await query('UPDATE accounts SET balance = 0 WHERE id = 3').catch(() => undefined);
            });
            await expect(swallowing).rejects.toMatchObject(CANNOT_COMMIT);
            expect(await nextUser).toBe(initialSettings);
          });
          expect(await bank.balances()).toEqual(UNCHANGED);
        },
      );
    }
  });
});
