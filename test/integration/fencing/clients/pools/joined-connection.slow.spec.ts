// How the queries of a joined pool share the fenced transaction's connection.
import { once } from 'node:events';
import { currentTransaction, joinTransactions, pgTransactions } from 'nestjs-locked/fencing';
import pg from 'pg';
import { allowWarnings } from '../../../../support/allow-warnings.js';
import { useBank } from '../../../../support/fencing/bank.fixture.js';
import { pollUntil } from '../../../../support/timing/poll-until.js';
import { DECLINED, UNCHANGED, useService } from '../describe-joining.js';

/** The order of two such updates shows in the balance. */
const APPEND = 'UPDATE accounts SET balance = balance * 10 + $1 WHERE id = 1';

// The queries that precede ROLLBACK are not awaited.
allowWarnings(/failed while one of its writes was still running/);

const bank = useBank('postgres');
let pool: pg.Pool;
/** The statements that have reached {@link ClientWithoutQueue}. */
const sent: string[] = [];

/** An imitation of pg 9, which has no queue. It refuses a query until the server has answered the previous one. */
class ClientWithoutQueue extends pg.Client {
  constructor(config?: pg.ClientConfig) {
    super(config);
    const send = this.query.bind(this) as (...args: unknown[]) => Promise<unknown>;
    let isBusy = false;
    const run = async (args: unknown[]): Promise<unknown> => {
      sent.push(isBusy ? 'refused' : typeof args[0] === 'string' ? args[0] : (args[0] as pg.QueryConfig).text);
      if (isBusy) throw new Error('Another query is in flight.');
      isBusy = true;
      return await send(...args).finally(() => (isBusy = false));
    };
    const query = (...args: unknown[]): unknown => {
      if (typeof args.at(-1) !== 'function') return run(args);
      const callback = args.pop() as (error: unknown, result?: unknown) => void;
      return void run(args).then((result) => callback(null, result), callback);
    };
    Object.assign(this, { query });
  }
}

function usePool(config: pg.PoolConfig) {
  beforeEach(() => {
    sent.length = 0;
    pool = joinTransactions(new pg.Pool({ connectionString: bank.url, max: 1, ...config }));
  });
  afterEach(() => pool.end());
  return useService(() => pgTransactions(pool));
}

// pg 8 reports a queued query with a deprecation warning, which fails the spec.
describe.each([
  ['pg 8', {}],
  ['an imitation of pg 9', { Client: ClientWithoutQueue }],
])('parallel queries on a joined pool of %s', (_, config) => {
  const { run, rollBack } = usePool(config);

  it('read their values during the call if the connection is idle', async () => {
    await run(() => {
      const values = [1];
      const query = pool.query(APPEND, values);
      values[0] = 2;
      return query;
    });
    expect(await bank.balances()).toEqual([1001, 100, 100]);
  });

  it('run in the order of their calls, in every form', async () => {
    await run(async () => {
      const connection = await pool.connect();
      await Promise.all([
        pool.query(APPEND, [1]),
        connection.query({ text: APPEND, values: [2] }),
        new Promise((resolve) => pool.query(APPEND, [3], resolve)),
        currentTransaction(pool).query(APPEND, [4]),
        pool.query(APPEND, [5]),
      ]);
      connection.release();
    });
    expect(await bank.balances()).toEqual([10_012_345, 100, 100]);
  });

  it('keep the values that a reused query object had at each call', async () => {
    const query = { text: APPEND, values: [0] };
    await run(() => Promise.all([1, 2, 3].map((digit) => pool.query(Object.assign(query, { values: [digit] })))));
    expect(await bank.balances()).toEqual([100_123, 100, 100]);
  });

  it('each report their own error', async () => {
    let codes: unknown[] = [];
    const getCode = (sql: string) => pool.query(sql).then(String, (error: unknown) => (error as pg.DatabaseError).code);
    await rollBack(async () => (codes = await Promise.all(['SELECT 1 / 0', 'SELECT 1', 'SELECT 2'].map(getCode))));
    expect(codes).toEqual(['22012', '25P02', '25P02']);
  });

  it.each([
    ['COMMIT', () => 'done', [100_123, 100, 100]],
    ['ROLLBACK', () => Promise.reject(DECLINED), UNCHANGED],
  ])('precede %s, also if they are not awaited', async (end, finish, balances) => {
    let queries: Promise<pg.QueryResult>[] = [];
    const call = run(() => {
      queries = [1, 2, 3].map((digit) => pool.query(APPEND, [digit]));
      return finish();
    });
    expect(await call.catch((error: unknown) => error)).toBe(end === 'COMMIT' ? 'done' : DECLINED);
    expect((await Promise.all(queries)).map(({ rowCount }) => rowCount)).toEqual([1, 1, 1]);
    expect(await bank.balances()).toEqual(balances);
    expect(sent).not.toContain('refused');
  });
});

describe("a joined pool in pg's pipeline mode", () => {
  const { run } = usePool({ Client: ClientWithoutQueue, pipeline: true });

  it('passes parallel queries on immediately', async () => {
    await run(() => Promise.allSettled([pool.query('SELECT 1'), pool.query('SELECT 2')]));
    expect(sent).toContain('refused');
  });
});

describe('a joined pool', () => {
  const { run, rollBack } = usePool({});
  const countAdvisoryLocks = async () =>
    (await bank.query("SELECT 1 FROM pg_locks WHERE locktype = 'advisory'")).length;

  /** Takes a lock of the session, releases the connection, and writes. */
  async function lockAndRelease(error?: Error | boolean): Promise<void> {
    const connection = await pool.connect();
    // The joined connection has the same session, but refuses this lock.
    await currentTransaction(pool).query('SELECT pg_advisory_lock(1)');
    connection.release(error);
    await pool.query(APPEND, [1]);
  }

  it.each([
    ['an error', 'commit', new Error('cannot unlock')],
    ['true', 'commit', true],
    ['an error', 'rollback', new Error('cannot unlock')],
  ])('closes a connection that was released with %s, after the %s', async (_, end, error) => {
    await (end === 'commit' ? run : rollBack)(() => lockAndRelease(error));
    expect(pool.totalCount).toBe(0);
    await pollUntil('the server has freed the lock', async () => (await countAdvisoryLocks()) === 0);
    expect(await bank.balances()).toEqual(end === 'commit' ? [1001, 100, 100] : UNCHANGED);
  });

  it('keeps a connection that was released without an error', async () => {
    await run(() => lockAndRelease());
    expect([pool.idleCount, await countAdvisoryLocks()]).toEqual([1, 1]);
  });

  it('runs a query object on currentTransaction() in its turn', async () => {
    const rows = await run(async () => {
      const writing = pool.query(APPEND, [1]);
      const reading = currentTransaction(pool).query(new pg.Query('SELECT balance FROM accounts WHERE id = 1'));
      const [[result]] = await Promise.all([once(reading, 'end'), writing]);
      return (result as pg.QueryResult<object>).rows;
    });
    expect(rows).toEqual([{ balance: 1001 }]);
  });
});
