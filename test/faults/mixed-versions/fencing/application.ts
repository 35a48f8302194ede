import type { Pool as MysqlPool, ResultSetHeader } from 'mysql2/promise';
import { Pool as PgPool } from 'pg';
import type { Claim, Lease, LeaseSet, Locker } from '../../../../lib/core/index.js';
import type { Fence, FenceExecutor } from '../../../../lib/fencing/index.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import type { PackageLoader } from '../fleet/load-package.js';
import type { Clients } from './database.js';

export const METHODS = ['TypeORM', 'a registered pool', 'guard()'] as const;
export type Method = (typeof METHODS)[number];

type Held = Lease | LeaseSet;
type Work = (query: (sql: string) => Promise<unknown>) => Promise<void>;

/** The deadlock errors after which the caller of `guard()` has to retry. */
const DEADLOCK_CODES = new Set<unknown>(['40P01', 'ER_LOCK_DEADLOCK']);

let highestToken = 0n;

/** Takes leases and runs fenced transactions through the public API of one version of the package. */
export class Application {
  readonly #held: { readonly locker: Locker; readonly lease: Held }[] = [];

  constructor(
    private readonly load: PackageLoader,
    private readonly clients: Clients,
  ) {}

  /**
   * Returns a lease whose tokens exceed all earlier ones. Each lease has its own backend, so an older one still appears
   * to be held, like that of a paused process.
   */
  async acquire(...keys: [string, ...string[]]): Promise<Held> {
    const locker = await this.#createLocker();
    const lease = await (keys.length === 1 ? locker.acquire(keys[0]) : locker.acquire(keys));
    this.#held.push({ locker, lease });
    for (const { token } of 'leases' in lease ? lease.leases : [lease]) if (token > highestToken) highestToken = token;
    return lease;
  }

  /** Like `acquire`, but returns a claim. */
  async claim(key: string): Promise<Claim> {
    const locker = await this.#createLocker();
    const result = await locker.claim(key, { owner: 'ann', ttl: '1m' });
    await locker.close();
    if (!result.claimed) throw new Error('A new backend refused a claim.');
    highestToken = result.claim.token;
    return result.claim;
  }

  async releaseAll(): Promise<void> {
    for (const { locker, lease } of this.#held.splice(0)) {
      await lease.release();
      await locker.close();
    }
  }

  async transaction(method: Method, lease: Held, options: { tick?: Date | undefined }, work: Work): Promise<void> {
    const { dataSource, pool } = this.clients;
    if (method === 'guard()') return this.guarded(lease, options, work);
    if (method === 'TypeORM') {
      const { fencedTransaction } = await this.load('backends/typeorm');
      return fencedTransaction(dataSource, lease, options, (manager) => work((sql) => manager.query(sql)));
    }
    const { fencedTransaction, pgTransactions, mysql2Transactions } = await this.load('fencing');
    return pool instanceof PgPool
      ? fencedTransaction(pgTransactions(pool), lease, options, (tx) => work((sql) => tx.query(sql)))
      : fencedTransaction(mysql2Transactions(pool), lease, options, (tx) => work((sql) => tx.query(sql)));
  }

  async guarded(fence: Fence, options: { tick?: Date | undefined }, work: Work): Promise<void> {
    const { guard } = await this.load('fencing');
    const { engine, pool } = this.clients;
    const { query, execute, release } = await connect(pool);
    try {
      await query('BEGIN');
      await guard(fence, execute, { engine, ...options });
      await work(query);
      await query('COMMIT');
      return;
    } catch (error) {
      await query('ROLLBACK');
      if (!DEADLOCK_CODES.has((error as { code?: unknown }).code)) throw error;
    } finally {
      release();
    }
    await this.guarded(fence, options, work);
  }

  async #createLocker(): Promise<Locker> {
    const [core, { memory }] = [await this.load('core'), await this.load('backends/memory')];
    // The first token of a key is the clock in µs.
    await pollUntil('the clock has passed all tokens', async () => BigInt(Date.now()) * 1_000n > highestToken);
    return new core.Locker(memory({ singleProcess: true }), { lease: '60s' });
  }
}

interface Connection {
  readonly query: (sql: string) => Promise<unknown>;
  readonly execute: FenceExecutor;
  readonly release: () => void;
}

async function connect(pool: PgPool | MysqlPool): Promise<Connection> {
  if (pool instanceof PgPool) {
    const client = await pool.connect();
    return {
      query: (sql) => client.query(sql),
      execute: async (sql, params) => (await client.query(sql, params)).rowCount,
      release: () => client.release(),
    };
  }
  const connection = await pool.getConnection();
  return {
    query: (sql) => connection.query(sql),
    execute: async (sql, params) => (await connection.execute<ResultSetHeader>(sql, params))[0].affectedRows,
    release: () => connection.release(),
  };
}
