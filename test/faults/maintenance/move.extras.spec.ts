// Runs the procedures of "Move the locks" in docs/operations/maintenance.md.
import { every, type Lease, type Claim, Locker, LockUsageError } from 'nestjs-locked/core';
import { fencedTransaction, pgTransactions } from 'nestjs-locked/fencing';
import { Pool } from 'pg';
import { backendFromUrl } from '../../support/clients/backend-from-url.js';
import { ADMIN, type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { type SqlServer, startPostgres } from '../../support/servers/sql-server.js';
import { stopAll } from '../../support/servers/start-together.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { createShopTables } from './shop.js';

const HOUR_MS = 3_600_000;

describe('a move of the locks while all instances are stopped', () => {
  let oldRedis: RedisServer;
  let newRedis: RedisServer;
  let database: SqlServer;
  let pool: Pool;
  let oldClaim: Claim;

  async function withLocker<T>(url: string, work: (locks: Locker) => Promise<T>): Promise<T> {
    const locks = new Locker(await backendFromUrl(url));
    try {
      return await work(locks);
    } finally {
      await locks.close();
    }
  }

  const write = (holder: Lease | Claim) => fencedTransaction(pgTransactions(pool), holder, async () => 'written');
  const sell = (locks: Locker) => locks.using('item', write);
  const seed = (locks: Locker) => locks.once('seed', () => 'ran');

  async function claimCart(locks: Locker, owner: string): Promise<Claim> {
    const result = await locks.claim('cart', { owner, ttl: '1h' });
    if (!result.claimed) throw new Error(`${result.owner} has the cart.`);
    return result.claim;
  }

  beforeEach(async () => {
    oldRedis = await startRedis({ config: { 'repl-diskless-sync-delay': '0' } });
    newRedis = await startRedis({ config: { masterauth: ADMIN.password } });
    database = await startPostgres({ syncs: true });
    await createShopTables(database);
    pool = new Pool({ connectionString: database.url, connectionTimeoutMillis: 10_000 });
    await withLocker(oldRedis.url, async (locks) => {
      await sell(locks);
      await seed(locks);
      oldClaim = await claimCart(locks, 'ann');
      await write(oldClaim);
    });
  });

  afterEach(async () => {
    await pool.end();
    await stopAll([oldRedis, newRedis, database]);
  });

  it('keeps tasks, claims and fences on a replica of the old Redis', async () => {
    const readOffset = async (server: RedisServer): Promise<number> =>
      Number(/master_repl_offset:(\d+)/.exec(await server.administer((redis) => redis.info('replication')))?.[1]);
    await newRedis.administer(async (redis) => {
      await redis.replicaof(oldRedis.host, oldRedis.port);
      await pollUntil('the replica is linked', async () => (await redis.info()).includes('master_link_status:up'));
      await pollUntil(
        'the offsets are equal',
        async () => (await readOffset(newRedis)) === (await readOffset(oldRedis)),
      );
      await redis.replicaof('NO', 'ONE');
    });

    await withLocker(newRedis.url, async (locks) => {
      expect(await sell(locks)).toBe('written');
      expect(await seed(locks)).toBeUndefined();
      expect(await locks.getClaim('cart')).toMatchObject({ owner: 'ann', token: oldClaim.token });
    });
  });

  it('keeps the fences on an empty Redis, but forgets tasks and claims', async () => {
    await withLocker(newRedis.url, async (locks) => {
      expect(await sell(locks)).toBe('written');
      expect(await seed(locks)).toBe('ran');
      expect(await write(await claimCart(locks, 'bob'))).toBe('written');
    });
  });

  it('does not catch up a tick from before the move', async () => {
    const runs: string[] = [];
    await withLocker(newRedis.url, (locks) =>
      locks.job('settle', every(HOUR_MS)).catchUp(2 * HOUR_MS, () => void runs.push('ran')),
    );
    expect(runs).toEqual([]);
  });

  it('does not repeat a task that is marked as done, and gives a copied claim a new token', async () => {
    await withLocker(database.url, async (locks) => {
      await locks.once('seed', () => undefined);
      await claimCart(locks, 'ann');
    });

    await withLocker(database.url, async (locks) => {
      expect(await seed(locks)).toBeUndefined();
      await expect(claimCart(locks, 'bob')).rejects.toThrow('ann has the cart.');
      const renewal = await locks.claim('cart', { owner: 'ann', ttl: '1h', ifToken: oldClaim.token });
      expect(renewal.claimed).toBe(false);
    });
  });

  it('refuses fenced writes on another type of backend until the fences are handed over', async () => {
    await withLocker(database.url, async (locks) => {
      const claim = await claimCart(locks, 'ann');
      await expect(sell(locks)).rejects.toThrow(LockUsageError);
      await expect(write(claim)).rejects.toThrow(LockUsageError);

      await pool.query(`UPDATE nestjs_locked_fences SET backend = 'postgres', token = 0 WHERE backend = 'redis'`);

      expect(await sell(locks)).toBe('written');
      expect(await write(claim)).toBe('written');
    });
    await expect(withLocker(oldRedis.url, sell)).rejects.toThrow(LockUsageError);
  });
});
