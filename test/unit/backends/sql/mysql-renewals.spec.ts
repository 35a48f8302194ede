import { jest } from '@jest/globals';
import { MysqlDialect } from '../../../../lib/backends/sql/mysql/mysql.dialect.js';
import type { Mysql2Pool } from '../../../../lib/backends/sql/mysql/mysql.pool.js';
import { SqlBackend } from '../../../../lib/backends/sql/sql.backend.js';
import { type Lease, Locker } from '../../../../lib/core/index.js';
import { createSeededRandom } from '../../../support/random.js';

const POOL_SIZE = 5;
const LEASE_MS = 10_000;

/** An imitation of MySQL, on which every write succeeds after `delayMs`. */
class SlowMysql {
  delayMs = 0;
  binlogFormat = 'STATEMENT';
  /** A proxy drops the insert ID of this many batches. */
  changedBatches = Infinity;
  /** The number of renewals that it has received. */
  renewals = 0;

  readonly pool = {
    getConnection: (callback: (error: null, connection: object) => void) => callback(null, this.#createConnection()),
    end: (callback: () => void) => callback(),
    _allConnections: { length: 0, get: () => this.#createConnection() },
  } as Mysql2Pool;

  #createConnection(): object {
    const ignore = (): void => undefined;
    const execute = (
      query: string | { sql: string },
      values: string[],
      callback: (error: null, result: unknown) => void,
    ) => {
      const sql = typeof query === 'string' ? query : query.sql;
      if (/^UPDATE \S+ SET expires_at/.test(sql)) this.renewals++;
      const rows = sql.startsWith('SELECT VERSION()')
        ? [['8.4.0', 1, 1, '', 0]]
        : sql.includes('@@')
          ? [[this.binlogFormat]]
          : [];
      const written = sql.startsWith('UPDATE (')
        ? this.#renewBatch(values)
        : { insertId: sql.startsWith('INSERT') ? 1_000 : 1 };
      const result = sql.startsWith('SELECT') ? rows : written;
      setTimeout(() => callback(null, result), this.delayMs);
    };
    return { execute, on: ignore, release: ignore, destroy: ignore, stream: { destroyed: true, destroy: ignore } };
  }

  #renewBatch([rows]: string[]): object {
    const { length } = JSON.parse(rows!) as unknown[];
    const mask = this.changedBatches-- > 0 ? 0n : (1n << BigInt(length)) - 1n;
    return { insertId: String(mask), affectedRows: length };
  }
}

describe('renewals on a slow MySQL server', () => {
  let server: SlowMysql;
  let dialect: MysqlDialect;

  beforeEach(() => {
    jest.useFakeTimers();
    jest.spyOn(Math, 'random').mockImplementation(createSeededRandom(1));
    server = new SlowMysql();
    const openPool = () => Promise.resolve(server.pool);
    const onWarning = (): void => undefined;
    dialect = new MysqlDialect({
      openPool,
      table: 'locks',
      createTable: false,
      poolSize: POOL_SIZE,
      listen: false,
      onWarning,
    });
  });
  afterEach(() => {
    jest.restoreAllMocks();
    jest.useRealTimers();
  });

  async function after<T>(ms: number, promise: Promise<T>): Promise<T> {
    await jest.advanceTimersByTimeAsync(ms);
    return await promise;
  }

  it.each([
    ['a server that logs statements', 'STATEMENT'],
    ['a proxy that changes the replies to batches', 'ROW'],
  ])('loses no lease on %s, while the pool can send only two thirds of the due renewals', async (_, binlogFormat) => {
    server.binlogFormat = binlogFormat;
    const locker = new Locker(new SqlBackend(dialect), { heartbeat: false });
    const leases: Lease[] = [];
    for (let i = 0; i < 50; i++) leases.push(await after(66, locker.acquire(`key ${String(i)}`)));
    // 15 renewals are due per second, and the pool sends 10.
    server.delayMs = (1_000 * POOL_SIZE) / 10;
    await jest.advanceTimersByTimeAsync(3 * LEASE_MS);
    expect(leases.filter(({ state }) => state === 'lost')).toHaveLength(0);
    server.delayMs = 0;
    await jest.advanceTimersByTimeAsync(LEASE_MS);
    expect(new Set(leases.map(({ state }) => state))).toEqual(new Set(['held']));
    await after(1_000, Promise.all(leases.map((lease) => lease.release())));
    await after(5_000, locker.close());
  });

  it('returns to batches as soon as one succeeds, although single renewals are still queued', async () => {
    server.binlogFormat = 'ROW';
    server.changedBatches = 1;
    const locker = new Locker(new SqlBackend(dialect), { heartbeat: false });
    const leases: Lease[] = [];
    for (let i = 0; i < 50; i++) leases.push(await after(66, locker.acquire(`key ${String(i)}`)));

    // Single renewals alone would lose leases at this round trip.
    server.delayMs = 700;
    await jest.advanceTimersByTimeAsync(4 * LEASE_MS);
    expect(leases.filter(({ state }) => state === 'lost')).toHaveLength(0);

    server.delayMs = 0;
    await after(5_000, locker.close({ drain: 0 }));
  });

  it('lets a retry share a renewal that waits for a connection, but not one that was sent', async () => {
    const table = await after(100, dialect.open());
    const renew = async (key: string, owner = 'ann', leaseMs = LEASE_MS) => await table.renew(key, owner, leaseMs);
    server.delayMs = 1_000;
    const start = performance.now();
    const ahead = Array.from({ length: 2 * POOL_SIZE }, (_, i) => renew(String(i)));
    const queued = [renew('k'), renew('k'), renew('k', 'bob'), renew('k', 'ann', 2 * LEASE_MS)];
    await jest.advanceTimersByTimeAsync(2_500);
    expect(server.renewals).toBe(ahead.length + 3);
    const backlog = Array.from({ length: POOL_SIZE }, (_, i) => renew(String(i)));
    const times = await after(2_000, Promise.all([...queued, renew('k')]));
    expect(times.map((sent) => sent! - start)).toEqual([2_000, 2_000, 2_000, 2_000, 3_500]);
    await Promise.all([...ahead, ...backlog]);
  });
});
