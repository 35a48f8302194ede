/*
 * Recognises the proxies that must see BEGIN in a message of its own.
 *
 * To save a round trip, TypeORM and a registered pg pool send BEGIN and the fencing check in one message. The first
 * transaction tests the connection, and BEGIN is sent separately unless the connection is direct:
 *
 * - On PostgreSQL, the server must see the client's own TCP port. It does not with PgBouncer, Pgpool-II, Unix sockets
 *   or port translation.
 * - On MariaDB, the server must report the connection ID that the client has received. MaxScale and ProxySQL are not
 *   tested.
 */

import { getFields, getFirstRow } from '../../check/result-rows.js';
import type { Methods } from '../client/transaction-client.js';

const directPools = new WeakMap<object, boolean>();

/**
 * Whether the connection ends at a proxy that reads statements, which gives out connection IDs of its own. Such a proxy may
 * miss a BEGIN inside a compound statement, and then send the transaction's reads to a replica.
 *
 * @param serverId The result of `CONNECTION_ID()`.
 */
export function isBehindMysqlProxy(connection: unknown, serverId: unknown): boolean {
  const { threadId } = getFields(connection);
  return typeof threadId === 'number' && threadId !== Number(serverId);
}

/**
 * Whether the server sees the connection's own port, which rules out a proxy. Pgpool-II sends a message with several
 * statements only to the primary. A later SAVEPOINT then fails on a standby, which ends the session.
 *
 * @param pool The server is asked once for each.
 * @param client The driver's connection, before BEGIN.
 */
export function isDirectPostgres(pool: object, client: object): boolean | Promise<boolean> {
  const ask = async (): Promise<boolean> => {
    const { localPort = NaN } = getFields(getFields(getFields(client)['connection'])['stream']);
    const [reply] = await Promise.allSettled([(client as Methods<'query'>).query('SELECT inet_client_port() AS port')]);
    // After an error, a separate BEGIN is the safe choice. It also reports a broken connection.
    const isDirect = reply.status === 'fulfilled' && getFirstRow(reply.value)['port'] === localPort;
    directPools.set(pool, isDirect);
    return isDirect;
  };

  return directPools.get(pool) ?? ask();
}
