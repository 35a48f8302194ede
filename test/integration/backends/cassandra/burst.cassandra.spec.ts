import { randomUUID } from 'node:crypto';
import type { Client } from 'cassandra-driver';
import { cassandra, lockTableCql } from '../../../../lib/backends/cassandra/index.js';
import { createCassandraClient, keyspaceOf } from '../../../support/clients/with-cassandra.js';
import { describeBurst } from '../../../support/fixtures/describe-burst.js';
import { type Server, startServer } from '../../../support/servers/start-server.js';

const table = `burst_${randomUUID().slice(0, 8)}`;
let server: Server;
let admin: Client;

beforeAll(async () => {
  server = await startServer('cassandra');
  admin = createCassandraClient(server.url);
  await admin.execute(lockTableCql(keyspaceOf(server.url), table));
}, 300_000);

afterAll(async () => {
  await admin.execute(`DROP TABLE ${table}`);
  await admin.shutdown();
  await server.stop();
}, 60_000);

describeBurst(() => cassandra({ url: server.url, table }));
