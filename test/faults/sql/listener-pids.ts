import type { SqlFixture } from '../../support/fixtures/sql.fixture.js';

/** Returns the PIDs of the server processes that have run LISTEN. */
export async function getListenerPids(fixture: SqlFixture): Promise<number[]> {
  const rows = await fixture.sql(`SELECT pid FROM pg_stat_activity WHERE query LIKE 'LISTEN%' AND usename = 'locker'`);
  return rows.map(({ pid }) => Number(pid));
}
