// Recognises the proxies that must see BEGIN in a message of its own.

import { getFields, getFirstRow } from '../../check/result-rows.js';
import type { Methods } from '../client/transaction-client.js';

const UNKNOWN_SETTING = '42704';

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
 * Pgpool-II sends a message with several statements only to the primary. A later SAVEPOINT then fails on a standby, which
 * ends the session.
 *
 * @param client The driver's connection, in an open transaction.
 */
export async function isBehindPgpool(client: unknown): Promise<boolean> {
  const query = (sql: string): Promise<unknown> => (client as Methods<'query'>).query(sql);
  const { localPort } = getFields(getFields(getFields(client)['connection'])['stream']);
  const ask = async (): Promise<boolean> => {
    // Without Pgpool-II, the second statement leaves an error in the server's log, so a direct connection omits it.
    if (getFirstRow(await query('SELECT inet_client_port() AS port'))['port'] === localPort) return false;
    await query('SHOW pool_version');
    return true;
  };
  await query('SAVEPOINT nestjs_locked');
  // After any other error, a separate BEGIN is the safe choice.
  const isPgpool = await ask().catch((error: unknown) => getFields(error)['code'] !== UNKNOWN_SETTING);
  await query('ROLLBACK TO SAVEPOINT nestjs_locked');
  await query('RELEASE SAVEPOINT nestjs_locked');
  return isPgpool;
}
