import { ConnectionScheduler } from '../../../../lib/backends/sql/pool/connection-scheduler.js';
import { MariadbBatches } from '../../../../lib/backends/sql/mysql/mariadb.batches.js';
import type { MysqlPool } from '../../../../lib/backends/sql/mysql/mysql.pool.js';

/** Uses a fake pool, because a real server returns some of these rows only in rare races. */
function createBatches(owner: string | null, first: number, turns: number, remainingMs: number): MariadbBatches {
  const result = [[Buffer.from('k'), owner, ...[first, turns, remainingMs].map(String)]];
  const pool = { execute: () => Promise.resolve({ result, sent: 0 }) } as unknown as MysqlPool;
  const scheduler = new ConnectionScheduler(2, 60_000);
  // A batch needs all connections to be busy.
  for (let i = 0; i < 2; i++) void scheduler.run('holder', () => Promise.resolve());
  return new MariadbBatches(pool, scheduler, 'locks');
}

describe('a row returned by a MariaDB batch', () => {
  it.each([
    ['ann', 10, 5_000, true],
    ['bob', 10, 5_000, false],
    ['ann', 9, 5_000, false],
    ['ann', 10, 4_999, false],
  ])('with owner %s, %d tokens and %d ms is a grant: %s', async (owner, turns, remainingMs, isGrant) => {
    const grant = await createBatches(owner, 100, turns, remainingMs).take('k', 'ann', 10, 5_000);
    expect(grant !== undefined).toBe(isGrant);
  });

  it.each([
    [null, 99, true],
    [null, 100, false],
    ['bob', 99, false],
  ])('with owner %s and first token %d is a release: %s', async (owner, first, isReleased) => {
    expect(await createBatches(owner, first, 1, 0).free('k', 'ann', 100n, 1)).toBe(isReleased);
  });
});
