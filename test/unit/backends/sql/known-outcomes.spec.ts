import { markAsPartlyApplied } from '../../../../lib/backends/sql/pool/known-outcomes.js';
import { SqlConnection } from '../../../../lib/backends/sql/sql.connection.js';
import { diagnoseMysql } from '../../../../lib/sql-common/mysql.diagnosis.js';

it.each([
  ['ECONNREFUSED', { transient: true, outcome: 'unknown' }],
  // With an unknown outcome, it would count as an outage, to which `onUnavailable` applies.
  ['ER_ACCESS_DENIED_ERROR', { transient: false, outcome: 'not-applied' }],
])('on an imitated table, %s after a waiter has joined the queue is reported as %j', async (code, expected) => {
  const table = { purge: () => Promise.resolve(), close: () => Promise.resolve() };
  const connection = new SqlConnection({
    name: 'mysql',
    diagnose: diagnoseMysql,
    open: () => Promise.resolve(table),
  } as never);
  const error = markAsPartlyApplied(Object.assign(new Error(code), { code })) as Error;
  await expect(connection.run(() => Promise.reject(error), 'key', 0)).rejects.toMatchObject(expected);
  await connection.close();
});
