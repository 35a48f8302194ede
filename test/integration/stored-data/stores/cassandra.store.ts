import type { Client } from 'cassandra-driver';
import { withCassandra } from '../../../support/clients/with-cassandra.js';
import { CassandraServer } from '../../../support/servers/cassandra-server.js';
import { toInsert, toSingleLine } from './statements.js';
import type { Store } from './store.js';

const TABLE = 'nestjs_locked';

/** Each line of a dump is a CQL statement. */
export async function startCassandraStore(): Promise<Store> {
  const server = await CassandraServer.start();
  return {
    url: server.url,
    dump: () => withCassandra(server.url, dump),
    restore: (lines) => withCassandra(server.url, (client) => restore(client, lines)),
    stop: () => server.stop(),
  };
}

async function dump(client: Client): Promise<string[]> {
  const definition = await client.execute(`DESCRIBE TABLE ${TABLE}`);
  const records = await client.execute(`SELECT id, version, record, written_at, TTL(record) AS ttl FROM ${TABLE}`);
  const inserts = records.rows.map(({ ttl, ...row }) => `${toInsert(TABLE, row)} USING TTL ${Number(ttl)}`);
  return [...definition.rows.map((row) => toSingleLine(row['create_statement'])), ...inserts.sort()];
}

async function restore(client: Client, lines: readonly string[]): Promise<void> {
  await client.execute(`DROP TABLE IF EXISTS ${TABLE}`);
  for (const line of lines) await client.execute(line);
}
