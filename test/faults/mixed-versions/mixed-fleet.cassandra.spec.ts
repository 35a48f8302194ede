import { lockTableCql } from '../../../lib/backends/cassandra/index.js';
import { createCassandraClient, keyspaceOf } from '../../support/clients/with-cassandra.js';
import { type Server, startServer } from '../../support/servers/start-server.js';
import { describeClaims } from './fleet/describe-claims.js';
import { describeLocks } from './fleet/describe-locks.js';
import { describeOperations } from './fleet/describe-operations.js';
import { countWaiters, useFleet } from './fleet/fleet.js';
import { useRelease } from './fleet/use-release.js';

let server: Server;
beforeAll(async () => void (server = await startServer('cassandra')), 300_000);
afterAll(() => server.stop());

describe('a mixed fleet on Cassandra', () => {
  const fleet = useFleet(useRelease(), async () => {
    const client = createCassandraClient(server.url);
    // Cassandra does not support concurrent schema changes, so the processes must not all create the table.
    await client.execute(lockTableCql(keyspaceOf(server.url)));
    // The server of LOCKED_CASSANDRA_URL may have the records of an earlier run.
    await client.execute('TRUNCATE nestjs_locked');
    return {
      url: server.url,
      async queueLength(key) {
        const { rows } = await client.execute('SELECT record FROM nestjs_locked WHERE id = ?', [`lock:${key}`]);
        return countWaiters(rows[0]?.['record'] as string | undefined);
      },
      stop: () => client.shutdown(),
    };
  });

  describeLocks(fleet, { hasQueue: true });
  describeOperations(fleet);
  describeClaims(fleet);
});
