import driver, { type Client } from 'cassandra-driver';
import { parseLockRecord } from '../../../lib/backends/compare-and-swap/lock.record.js';

/** Lists the keys in the lock table that have an unexpired holder or waiter. */
export async function listBusyKeys(client: Client, table = 'nestjs_locked'): Promise<string[]> {
  const options = { consistency: driver.types.consistencies.quorum };
  const { rows } = await client.execute(`SELECT id, record, written_at FROM ${table}`, [], options);
  return rows.flatMap((row) => {
    const key = /^lock:(.*)/s.exec(row['id'] as string)?.[1];
    if (key === undefined) return [];
    const { holders, waiters } = parseLockRecord(row['record'] as string, (row['written_at'] as Date).getTime());
    return [...holders, ...waiters].some(({ expiry }) => expiry.at > Date.now()) ? [key] : [];
  });
}
