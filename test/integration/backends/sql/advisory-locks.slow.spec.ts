// Runs the SQL and the code of docs/recipes/advisory-locks.md on concurrent PostgreSQL connections.
import { compileFunction } from 'node:vm';
import pg from 'pg';
import ts from 'typescript';
import { postgres } from '../../../../lib/backends/sql/postgres/index.js';
import { formatKey, Locker } from '../../../../lib/core/index.js';
import { Gate } from '../../../support/gate.js';
import { readCodeBlocks } from '../../../support/manual.js';
import { type SqlServer, startPostgres } from '../../../support/servers/sql-server.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

const PAGE = 'docs/recipes/advisory-locks.md';
const [transaction = ''] = await readCodeBlocks(PAGE, 'Lock within one transaction');
const [begin = '', commit = ''] = transaction.split(/^--.*$/m);
const [bothLocks = '', leaseOnly = ''] = await readCodeBlocks(PAGE, 'To a lease');
const [tryBothLocks = ''] = await readCodeBlocks(PAGE, 'From `pg_try_advisory_lock`');
/** The second step: the page's code for it, with the options of the first step. */
const tryLeaseOnly = `${String(tryBothLocks.split('\n')[0])} ${leaseOnly.replace(', ()', ', options, ()')}`;

describe('advisory locks', () => {
  let server: SqlServer;
  let pool: pg.Pool;
  let first: pg.Client;
  let second: pg.Client;
  let lockers: [Locker, Locker];

  beforeAll(async () => {
    server = await startPostgres();
    pool = new pg.Pool({ connectionString: server.adminUrl });
    await pool.query('CREATE TABLE orders AS SELECT 0 AS shipped');
    const create = () => new Locker(postgres({ url: server.adminUrl, createTable: true }));
    lockers = [create(), create()];
  }, 120_000);
  beforeEach(async () => {
    [first, second] = [new pg.Client(server.adminUrl), new pg.Client(server.adminUrl)];
    for (const client of [first, second]) await client.on('error', () => undefined).connect();
    await pool.query('UPDATE orders SET shipped = 0');
  });
  afterEach(() => Promise.all([first.end(), second.end()]));
  afterAll(async () => {
    await Promise.all([pool.end(), ...lockers.map((locker) => locker.close())]);
    await server.stop();
  });

  const untilWaiting = () =>
    pollUntil('a connection waits for an advisory lock', async () => {
      const { rowCount } = await pool.query("SELECT FROM pg_locks WHERE locktype = 'advisory' AND NOT granted");
      return rowCount === 1;
    });
  const read = async (client: pg.Client) => (await client.query<{ shipped: number }>('TABLE orders')).rows[0]?.shipped;
  const run = (code: string, locks: Locker, ship: () => Promise<unknown>): Promise<void> => {
    const source = ts.transpile(`return (async () => { ${code} })()`, { target: ts.ScriptTarget.ES2022 });
    const compiled = compileFunction(source, ['locks', 'pool', 'id', 'ship', 'formatKey']);
    return (compiled as (...values: unknown[]) => Promise<void>)(locks, pool, '7', ship, formatKey);
  };

  describe('a transaction lock', () => {
    it.each([
      ['READ COMMITTED', 1],
      ['REPEATABLE READ', 0],
    ])('makes the next holder wait, which under %s then reads %d', async (isolation, expected) => {
      await first.query(`${begin} UPDATE orders SET shipped = 1`);
      const waiting = second.query(begin.replace('READ COMMITTED', isolation));
      await untilWaiting();
      await first.query(commit);
      await waiting;
      expect(await read(second)).toBe(expected);
    });

    it('fails with 55P03 after the lock timeout', async () => {
      await first.query(begin);
      await expect(second.query(begin.replace('15s', '50ms'))).rejects.toMatchObject({ code: '55P03' });
    });

    it('rolls back an idle holder, and frees its lock', async () => {
      await first.query(`${begin.replace('10s', '200ms')} UPDATE orders SET shipped = 1`);
      await second.query(begin);
      await expect(first.query(commit)).rejects.toThrow();
      expect(await read(second)).toBe(0);
    });

    it('excludes a session lock only if both compute the same number', async () => {
      await first.query(begin);
      const { rows } = await second.query(
        "SELECT pg_try_advisory_lock(hashtextextended('order:7', 0)) AS same, pg_try_advisory_lock(hashtext('order:7')) AS other",
      );
      expect(rows).toEqual([{ same: false, other: true }]);
    });
  });

  describe('the migration to a lease', () => {
    const OLD_LOCK = "SELECT pg_advisory_lock(hashtext('order:7'))";
    const ship = () => pool.query('UPDATE orders SET shipped = shipped + 1');

    it('needs step 1, because a lease alone ignores an old instance', async () => {
      await first.query(OLD_LOCK);
      await run(leaseOnly, lockers[0], ship);
      expect(await read(first)).toBe(1);
    });

    it('waits for an old instance in step 1', async () => {
      await first.query(OLD_LOCK);
      const waiting = run(bothLocks, lockers[0], ship);
      await untilWaiting();
      expect(await read(first)).toBe(0);
      await first.query('SELECT pg_advisory_unlock_all()');
      await waiting;
      expect(await read(first)).toBe(1);
    });

    it('excludes old instances and those of step 2 in step 1, and frees both locks after an error', async () => {
      const error = new Error('The shipment failed.');
      const work = async (): Promise<never> => {
        const { rows } = await first.query("SELECT pg_try_advisory_lock(hashtext('order:7')) AS acquired");
        expect(rows).toEqual([{ acquired: false }]);
        await expect(lockers[1].acquire('order:7', { wait: 0 })).rejects.toMatchObject({ code: 'LOCK_BUSY' });
        throw error;
      };
      await expect(run(bothLocks, lockers[0], work)).rejects.toBe(error);
      await first.query(OLD_LOCK);
      await run(leaseOnly, lockers[1], ship);
    });
  });

  describe('the migration from pg_try_advisory_lock', () => {
    type Instance = (locks: Locker, job: () => Promise<unknown>) => Promise<void>;

    const createOldInstance =
      (lockFunction: string): Instance =>
      async (_locks, job) => {
        const client = await pool.connect();
        try {
          await client.query('BEGIN');
          const { rows } = await client.query<{ acquired: boolean }>(
            `SELECT ${lockFunction}(hashtext('order:7')) AS acquired`,
          );
          if (rows[0]?.acquired) await job();
        } finally {
          client.release(true);
        }
      };
    const instances = {
      'the old code': createOldInstance('pg_try_advisory_lock'),
      'a transaction lock': createOldInstance('pg_try_advisory_xact_lock'),
      'step 1': (locks, job) => run(tryBothLocks, locks, job),
      'step 2': (locks, job) => run(tryLeaseOnly, locks, job),
    } satisfies Record<string, Instance>;

    // A closed connection frees its locks a moment later.
    const untilFree = () =>
      pollUntil('no advisory lock is held', async () => {
        const { rowCount } = await pool.query("SELECT FROM pg_locks WHERE locktype = 'advisory'");
        return rowCount === 0;
      });
    beforeEach(untilFree);

    it.each([
      ['the old code', 'the old code'],
      ['the old code', 'a transaction lock'],
      ['a transaction lock', 'the old code'],
      ['the old code', 'step 1'],
      ['step 1', 'the old code'],
      ['step 1', 'step 1'],
      ['step 1', 'step 2'],
      ['step 2', 'step 1'],
      ['step 2', 'step 2'],
    ] as const)('while %s runs the job, %s skips it', async (holder, caller) => {
      const gate = new Gate();
      const runs: string[] = [];
      const call = (name: string, locks: Locker) => instances[caller](locks, () => Promise.resolve(runs.push(name)));

      const running = instances[holder](lockers[0], async () => {
        await call('nested', lockers[0]);
        await gate.pass();
      });
      await Promise.race([gate.entered, running]);
      await Promise.all([call('same process', lockers[0]), call('other process', lockers[1])]).finally(() =>
        gate.open(),
      );
      await running;
      expect(runs).toEqual([]);

      await untilFree();
      await call('afterwards', lockers[1]);
      expect(runs).toEqual(['afterwards']);
    });

    it('runs the job twice with the code for pg_advisory_lock', async () => {
      const gate = new Gate();
      let runs = 0;
      const job = async (): Promise<void> => {
        runs++;
        await gate.pass();
      };

      const running = instances['the old code'](lockers[0], job);
      await gate.entered;
      const waiting = run(bothLocks, lockers[1], job);
      await untilWaiting();
      gate.open();
      await Promise.all([running, waiting]);
      expect(runs).toBe(2);
    });
  });
});
