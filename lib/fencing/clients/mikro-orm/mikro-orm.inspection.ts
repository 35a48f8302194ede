import { warn } from '../../../core/util/warn.js';
import { hasMethods, type Methods } from '../../transaction/transaction-client.js';

const inspected = new WeakSet<object>();

/** Warns once if `client` is an `EntityManager` that cannot handle the timeouts of PostgreSQL. */
export function inspectMikroOrm(client: object): void {
  if (inspected.has(client) || !isMikroOrmWithoutListener(client)) return;
  inspected.add(client);
  warn(
    'SQL',
    'This version of MikroORM ends the process when the server closes a connection, for example after an idle timeout. ' +
      'Upgrade to MikroORM 7.2.5 or newer.',
  );
}

function isMikroOrmWithoutListener(client: object): boolean {
  if (!hasMethods(client, 'transactional', 'getDriver')) return false;
  const connection = (client as Methods<'getDriver', Methods<'getConnection', unknown>>).getDriver().getConnection();
  return hasMethods(connection, 'createKyselyDialect', 'mapOptions') && !hasMethods(connection, 'handlePoolErrors');
}
