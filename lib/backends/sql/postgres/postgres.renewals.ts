import { diagnosePostgres } from '../../../sql-common/postgres.diagnosis.js';
import type { RenewalStatements } from '../pool/batched-renewals.js';
import { createPostgresBatch } from './postgres.batch.js';
import type { PreparedStatements } from './postgres.pool.js';
import type { postgresStatements } from './postgres.statements.js';

/** Supplies PostgreSQL's statements to `BatchedRenewals`, which decides when to send each of them. */
export function createPostgresRenewals(
  sql: ReturnType<typeof postgresStatements>,
  prepared: PreparedStatements,
): RenewalStatements {
  const renewMany = createPostgresBatch((column) =>
    prepared.run(sql.renewMany, { keys: column(0), owners: column(1), leasesMs: column(2) }),
  );
  return {
    async renew(key, owner, leaseMs) {
      const { rowCount, sent } = await prepared.run(sql.renew, { key, owner, leaseMs });
      return rowCount === 1 ? sent : undefined;
    },
    renewMany,
    findLost: createPostgresBatch((column) => prepared.run(sql.findLost, { keys: column(0), owners: column(1) })),
    isRefusal: (error) => renewMany.isRolledBack(error) && diagnosePostgres(error).kind !== 'conflict',
  };
}
