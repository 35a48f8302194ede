// Runs the SQL and the code of docs/recipes/advisory-locks.md on concurrent PostgreSQL connections.
import { compileFunction } from 'node:vm';
import pg from 'pg';
import { postgres } from '../../../../lib/backends/sql/postgres/index.js';
import { formatKey, Locker } from '../../../../lib/core/index.js';
import { readCodeBlocks } from '../../../support/manual.js';
import { type SqlServer, startPostgres } from '../../../support/servers/sql-server.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

const PAGE = 'docs/recipes/advisory-locks.md';
const [transaction = ''] = await readCodeBlocks(PAGE, 'Lock within one transaction');
const [begin = '', commit = ''] = transaction.split(/^--.*$/m);
const [bothLocks = '', leaseOnly = ''] = await readCodeBlocks(PAGE, 'To a lease');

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
    const run = (code: string, locks: Locker, ship: () => Promise<unknown>): Promise<void> => {
      const compiled = compileFunction(`return (async () => { ${code} })()`, [
        'locks',
        'pool',
        'id',
        'ship',
        'formatKey',
      ]);
      return (compiled as (...values: unknown[]) => Promise<void>)(locks, pool, '7', ship, formatKey);
    };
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
});
