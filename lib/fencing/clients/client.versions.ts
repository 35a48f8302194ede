// Versions of clients that cannot handle a connection that the server closes, as it does after an idle timeout.

import { warn } from '../../core/util/warn.js';
import { hasMethods, type Methods } from '../transaction/transaction-client.js';

const checked = new WeakSet<object>();

/** Version 3 of `postgres`, which has no `stats`, sends the rest of a closed transaction on a new connection, unfenced. */
export function isPostgresJs3(pool: unknown): boolean {
  return hasMethods(pool, 'unsafe') && !('stats' in (pool as object));
}

/** Warns once about a client or pool for PostgreSQL. */
export function warnAboutVersion(client: object): void {
  if (checked.has(client)) return;
  checked.add(client);
  if (isPostgresJs3(client)) {
    warn(
      'SQL',
      'Version 3 of the package `postgres` is unsafe for fenced transactions: after a server timeout, it sends the remaining ' +
        'queries outside the transaction. Upgrade it to version 4, or use `pg`.',
    );
  } else if (isPrisma6WithoutEngine(client)) {
    warn(
      'SQL',
      'Prisma 6 with engineType = "client" loses a connection of its pool whenever the server ends a transaction, until all ' +
        'queries hang. Upgrade to Prisma 7, or use the default engine.',
    );
  } else if (isMikroOrmWithoutListener(client)) {
    warn(
      'SQL',
      'This version of MikroORM ends the process when the server closes a connection, for example after an idle timeout. ' +
        'Upgrade to MikroORM 7.2.5 or newer.',
    );
  }
}

function isPrisma6WithoutEngine(client: object): boolean {
  const { _clientVersion: version, _engine: engine } = client as Partial<Record<string, { name?: unknown }>>;
  return typeof version === 'string' && String(version).startsWith('6.') && engine?.name === 'ClientEngine';
}

function isMikroOrmWithoutListener(client: object): boolean {
  if (!hasMethods(client, 'transactional', 'getDriver')) return false;
  const connection = (client as Methods<'getDriver', Methods<'getConnection', unknown>>).getDriver().getConnection();
  return hasMethods(connection, 'createKyselyDialect', 'mapOptions') && !hasMethods(connection, 'handlePoolErrors');
}
