// What TypeORM and Prisma must both do about a lock inside their own transactions.
import { lastValueFrom } from 'rxjs';
import { detached } from 'nestjs-locked';
import { guard } from 'nestjs-locked/fencing';
import { captureWarnings } from '../../../support/capture-warnings.js';
import type { useBank } from '../../../support/fencing/bank.fixture.js';
import { Gate } from '../../../support/gate.js';
import { refusalOf } from '../../../support/refusal-of.js';
import { DECLINED, deposit, useApplication } from './application.fixture.js';
import type { Client, Engine, Transaction } from './clients.fixture.js';

type Program = (tx: Transaction) => Promise<unknown>;

export const EARLY_RELEASE = refusalOf('module-lock-in-transaction');
export const LOST_TASK = refusalOf('job-in-transaction');
export const UNCHANGED = [100, 100, 100];

const LOCK_ROW = 'SELECT id FROM accounts WHERE id = 1 FOR UPDATE';

export function describeOuterTransactions(
  engine: Engine,
  bank: ReturnType<typeof useBank>,
  open: () => Promise<Client>,
  { hasSavepoints = true } = {},
): void {
  const app = useApplication(open);
  const warnings = captureWarnings();
  const transaction = (program: Program) => app.client.transaction(program);
  const locked = (work: () => Promise<unknown>, key = 'account') => app.locks.using(key, work);
  const fiveTimes = (call: (id: number) => Promise<unknown>) => Promise.allSettled([1, 2, 3, 4, 5].map(call));
  const countOrders = async () => (await bank.query('SELECT id FROM orders')).length;

  describe('refuses COMMIT after', () => {
    it('five parallel deposits, and names the method and the cure', async () => {
      const results = await fiveTimes(() => transaction((tx) => app.teller.locked(() => deposit(tx))));
      const message = expect.stringMatching(
        /Teller\.locked read and then wrote.*Lock all keys on the method that begins the transaction/,
      );
      expect(results).toMatchObject(Array.from({ length: 5 }, () => ({ status: 'rejected', reason: { message } })));
      expect(await bank.balances()).toEqual(UNCHANGED);
    });

    it.each<[string, Program]>([
      ['a deposit under using()', (tx) => locked(() => deposit(tx))],
      ['a deposit under several keys', (tx) => app.locks.using(['a', 'b'], () => deposit(tx))],
      ['a deposit in an Observable', (tx) => lastValueFrom(app.teller.observed(() => deposit(tx)))],
      ['a deposit in a reentrant call', (tx) => locked(() => locked(() => deposit(tx)))],
      ['a read on the pool', (tx) => locked(async () => await tx.write(1, (await app.client.pool.read(1)) + 1))],
      ['a read and an INSERT', (tx) => locked(async () => await tx.append(await tx.read(1)))],
      [
        'raw queries',
        (tx) =>
          locked(() => tx.query('select * from accounts').then(() => tx.query('update accounts set balance = 0'))),
      ],
      [
        'a write under a second lock',
        (tx) => locked(() => tx.read(1).then((balance) => locked(() => tx.write(1, balance + 1), 'other'))),
      ],
      [
        'a deposit that follows an increment in another table',
        (tx) => locked(() => tx.query('UPDATE orders SET owner = owner + 1').then(() => deposit(tx))),
      ],
      [
        'a deposit that follows a write with the words "for update"',
        (tx) => locked(() => tx.query("DELETE FROM orders WHERE 'due for update' = ''").then(() => deposit(tx))),
      ],
      ['a deposit whose holder then throws', (tx) => locked(() => deposit(tx).then(decline)).catch(String)],
    ])('%s', async (_, program) => {
      await expect(transaction(program)).rejects.toMatchObject(EARLY_RELEASE);
      expect([await bank.balances(), await countOrders()]).toEqual([UNCHANGED, 0]);
    });

    it('a deposit whose lock is not the one around the transaction', async () => {
      const call = locked(() => transaction((tx) => locked(() => deposit(tx))), 'other');
      await expect(call).rejects.toMatchObject(EARLY_RELEASE);
    });
  });

  describe('commits five parallel calls with', () => {
    const cases: [string, (tx: Transaction, id: number) => Promise<unknown>][] = [
      ['a lock that guards no row', (tx) => locked(() => tx.read(2)).then(() => tx.increment(1))],
      ['an atomic increment', (tx) => locked(() => tx.increment(1))],
      ['an increment and then a read', (tx) => locked(() => tx.increment(1).then(() => tx.read(1)))],
      [
        'two outbox rows',
        (tx, id) => locked(() => tx.append(id).then(() => tx.append(id + 5))).then(() => tx.increment(1)),
      ],
      [
        'a row that gets its ID from an increment',
        (tx) =>
          locked(async () => {
            await tx.query('UPDATE accounts SET balance = balance + 1 WHERE id = 1');
            const [row] = (await tx.query('SELECT balance FROM accounts WHERE id = 1')) as [{ balance: number }];
            await tx.append(row.balance);
          }),
      ],
      [
        'a row that gets its ID from an increment with a comment',
        (tx) =>
          locked(async () => {
            await tx.query('/* counter */ UPDATE accounts SET balance = balance + 1 WHERE id = 1');
            const rows = await tx.query('/* from checkout */ SELECT balance FROM accounts WHERE id = 1');
            await tx.append((rows as [{ balance: number }])[0].balance);
          }),
      ],
      ['FOR UPDATE under the lock', (tx) => locked(() => tx.query(LOCK_ROW).then(() => deposit(tx)))],
      ['FOR UPDATE before the lock', (tx) => tx.query(LOCK_ROW).then(() => locked(() => deposit(tx)))],
      [
        'guard()',
        (tx) =>
          app.locks.using('account', async (lease) => {
            await guard(lease, tx.execute, { engine });
            await deposit(tx);
          }),
      ],
    ];

    if (engine === 'postgres') {
      const lockInDatabase = (tx: Transaction) => tx.query('SELECT pg_advisory_xact_lock(1)::text');
      cases.push(['pg_advisory_xact_lock', (tx) => locked(() => lockInDatabase(tx).then(() => deposit(tx)))]);

      const claim = (tx: Transaction) => tx.query(`UPDATE accounts SET balance = balance WHERE id IN (${LOCK_ROW})`);
      cases.push(['FOR UPDATE in the subquery of a write', (tx) => locked(() => claim(tx).then(() => deposit(tx)))]);
    }

    it.each(cases)('%s', async (_, program) => {
      const results = await fiveTimes((id) => transaction((tx) => program(tx, id)));
      expect(results.filter(({ status }) => status === 'rejected')).toEqual([]);
      expect([await bank.balances(), warnings]).toEqual([[105, 100, 100], []]);
    });

    it('the transaction inside the lock, even if that is entered again', async () => {
      await fiveTimes(() => locked(() => transaction((tx) => app.teller.locked(() => deposit(tx)))));
      expect([await bank.balances(), warnings]).toEqual([[105, 100, 100], []]);
    });
  });

  it('commits a serializable transaction', async () => {
    await app.client.transaction((tx) => locked(() => deposit(tx)), true);
    expect([await bank.balances(), warnings]).toEqual([[101, 100, 100], []]);
  });

  const otherLocks = {
    postgres: ['SELECT id FROM accounts FOR SHARE', 'SELECT id FROM accounts FOR NO KEY UPDATE', 'LOCK TABLE accounts'],
    mariadb: ['SELECT id FROM accounts LOCK IN SHARE MODE'],
    mysql: ['SELECT id FROM accounts FOR SHARE'],
  };

  it.each(otherLocks[engine])('commits after %s', async (sql) => {
    await transaction((tx) => locked(() => tx.query(sql).then(() => deposit(tx))));
    expect([await bank.balances(), warnings]).toEqual([[101, 100, 100], []]);
  });

  it('remembers FOR UPDATE throughout a long transaction', async () => {
    await transaction(async (tx) => {
      await tx.query(LOCK_ROW);
      for (let i = 0; i < 20; i++) await tx.query('SELECT id FROM accounts');
      await locked(() => deposit(tx));
    });
    expect([await bank.balances(), warnings]).toEqual([[101, 100, 100], []]);
  });

  it('does not count the fencing check of a separate transaction as a read', async () => {
    await transaction((tx) =>
      app.locks.using('account', async (lease) => {
        await app.client.fenced(lease, () => app.client.pool.increment(1));
        await tx.append(1);
      }),
    );
    expect([await bank.balances(), await countOrders(), warnings]).toEqual([[101, 100, 100], 1, []]);
  });

  it('commits after a permit', async () => {
    await transaction((tx) => app.locks.using('account', { permits: 2 }, () => deposit(tx)));
    expect([await bank.balances(), warnings]).toEqual([[101, 100, 100], []]);
  });

  it('commits while the lock is still held', async () => {
    const hasWritten = new Gate();
    let holder: unknown;
    await transaction(async (tx) => {
      holder = locked(() => deposit(tx).then(() => hasWritten.pass()));
      await hasWritten.entered;
    });
    hasWritten.open();
    await holder;
    expect([await bank.balances(), warnings]).toEqual([[101, 100, 100], []]);
  });

  it('lets a test roll a deposit back', async () => {
    await expect(transaction((tx) => locked(() => deposit(tx)).then(decline))).rejects.toBe(DECLINED);
    expect([await bank.balances(), warnings]).toEqual([UNCHANGED, []]);
  });

  if (hasSavepoints) {
    const undone: Program = (tx) => tx.savepoint((inner) => locked(() => deposit(inner)).then(decline)).catch(String);

    it('commits if the savepoint of a deposit has rolled back', async () => {
      await transaction((tx) => undone(tx).then(() => tx.increment(2)));
      expect([await bank.balances(), warnings]).toEqual([[100, 101, 100], []]);
    });

    it.each<[string, Program]>([
      ['a savepoint that is released', (tx) => tx.savepoint((inner) => locked(() => deposit(inner)))],
      ['a savepoint inside the lock', (tx) => locked(() => tx.savepoint(deposit))],
      ['front of a savepoint that rolls back', (tx) => locked(() => deposit(tx)).then(() => undone(tx))],
    ])('refuses COMMIT after a deposit in %s', async (_, program) => {
      await expect(transaction(program)).rejects.toMatchObject(EARLY_RELEASE);
      expect(await bank.balances()).toEqual(UNCHANGED);
    });
  }

  describe('once()', () => {
    it.each<[string, Program]>([
      ['a write', (tx) => tx.increment(1)],
      ['a write under a further lock', (tx) => locked(() => tx.increment(1))],
      ['a write after FOR UPDATE', (tx) => tx.query(LOCK_ROW).then(() => tx.increment(1))],
    ])('refuses %s in an older transaction, so the next caller runs the task', async (_, task) => {
      await expect(transaction((tx) => app.locks.once('seed', () => task(tx)))).rejects.toMatchObject(LOST_TASK);
      expect(await bank.balances()).toEqual(UNCHANGED);
      await app.locks.once('seed', () => transaction(task));
      expect(await bank.balances()).toEqual([101, 100, 100]);
    });

    it('may write in the transaction that a test provides to its application', async () => {
      const test: Program = async (tx) => {
        await app.restart({}, [{ provide: 'client', useValue: tx.provider }]);
        await app.locks.once('seed', () => deposit(tx));
        expect(await tx.read(1)).toBe(101);
        throw DECLINED;
      };
      await expect(transaction(test)).rejects.toBe(DECLINED);
      expect([await bank.balances(), warnings]).toEqual([UNCHANGED, []]);
    });

    it('may read in an older transaction, and write outside it', async () => {
      await transaction((tx) => app.locks.once('seed', async () => app.client.pool.write(2, (await tx.read(1)) + 1)));
      expect([await bank.balances(), warnings]).toEqual([[100, 101, 100], []]);
    });
  });

  // A warning appears only once per process, which warnings.postgres.spec.ts checks.
  describe('only warns', () => {
    const mistakes: [string, string, Program][] = [
      ['a deposit', 'module-lock-in-transaction', (tx) => locked(() => deposit(tx))],
      ['once()', 'job-in-transaction', (tx) => app.locks.once('seed', () => deposit(tx))],
    ];

    describe.each(mistakes)('about %s', (_, id, mistake) => {
      it.each<[string, Program]>([
        ['an event handler', (tx) => app.events.emitAsync('work', () => mistake(tx))],
        ['detached()', (tx) => detached(() => mistake(tx))],
      ])('in %s', async (_, program) => {
        await transaction(program);
        expect(await bank.balances()).toEqual([101, 100, 100]);
      });

      it('if its ID is allowed', async () => {
        await app.restart({ strict: { allow: [id] } });
        await transaction(mistake);
        expect(await bank.balances()).toEqual([101, 100, 100]);
      });
    });
  });
}

function decline(): Promise<never> {
  return Promise.reject(DECLINED);
}
