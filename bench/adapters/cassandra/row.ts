import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import driver from 'cassandra-driver';
import { createCassandraClient } from '../../../test/support/clients/with-cassandra.js';
import type { AdapterSettings, LockAdapter } from '../../support/adapter.js';

const { consistencies, responseErrorCodes } = driver.types;
const OPTIONS = { prepare: true, consistency: consistencies.quorum, serialConsistency: consistencies.serial };

export const CREATE_BARE_TABLE = 'CREATE TABLE IF NOT EXISTS bare (name text PRIMARY KEY, owner uuid)';
const INSERT = 'INSERT INTO bare (name, owner) VALUES (?, ?) IF NOT EXISTS USING TTL ?';
const DELETE = 'DELETE FROM bare WHERE name = ? IF owner = ?';

/** Baseline for a Cassandra lock: retries a conditional insert to acquire, and releases with a conditional delete. */
export function open({ url, leaseMs, waitMs, retryMs }: AdapterSettings): LockAdapter {
  const client = createCassandraClient(url);
  /** Repeats a statement after a write timeout, which contention causes. */
  const run = async (statement: string, parameters: unknown[]): Promise<driver.types.ResultSet> => {
    for (const deadline = performance.now() + waitMs; ;) {
      try {
        return await client.execute(statement, parameters, OPTIONS);
      } catch (error) {
        const isTimeout = (error as { code?: number }).code === responseErrorCodes.writeTimeout;
        if (!isTimeout || performance.now() > deadline) throw error;
      }
    }
  };
  return {
    acquire: async (key) => {
      const owner = randomUUID();
      for (const deadline = performance.now() + waitMs; performance.now() < deadline;) {
        const result = await run(INSERT, [key, owner, Math.ceil(leaseMs / 1000)]);
        // An insert that timed out may have been applied.
        if (result.wasApplied() || String(result.first()['owner']) === owner)
          return async () => (await run(DELETE, [key, owner])).wasApplied();
        await pause(retryMs);
      }
      return undefined;
    },
    close: () => client.shutdown(),
  };
}
