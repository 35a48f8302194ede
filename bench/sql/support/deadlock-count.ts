import { withSql } from '../../../test/support/clients/with-sql.js';
import { detectEngine } from '../drivers/database.js';

const COUNTS = {
  postgres: 'SELECT sum(deadlocks) AS n FROM pg_stat_database',
  mariadb: `SELECT variable_value AS n FROM information_schema.global_status WHERE variable_name = 'INNODB_DEADLOCKS'`,
};

/**
 * Reads the server's deadlock count, because clients that retry their statements hide deadlocks. Call it after all
 * clients have disconnected.
 */
export function countDeadlocks(url: string): Promise<number> {
  return withSql(url, async (query) => {
    const [row] = await query(COUNTS[detectEngine(url)]);
    const deadlocks = Number(row?.['n'] ?? NaN);
    if (Number.isNaN(deadlocks)) throw new Error('The server did not report its deadlock count.');
    return deadlocks;
  });
}
