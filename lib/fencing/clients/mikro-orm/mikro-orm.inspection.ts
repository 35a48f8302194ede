import { warn } from '../../../core/warnings/warn.js';
import { getFields } from '../../check/result-rows.js';
import { hasMethods, type Methods } from '../../transaction/client/transaction-client.js';
import { warnAboutQueryTimeout } from '../pools/pg.query-timeout.js';

const inspected = new WeakSet<object>();

/** Warns once if `client` is an `EntityManager` that cannot handle the timeouts of PostgreSQL. */
export function inspectMikroOrm(client: object): void {
  if (inspected.has(client) || !hasMethods(client, 'transactional', 'getDriver')) return;
  inspected.add(client);
  const options = getFields((client as { config?: Methods<'get', unknown> }).config?.get('driverOptions'));
  // MikroORM 6 takes the options of Knex, and 7 those of pg.
  warnAboutQueryTimeout('MikroORM', client, options['connection'] ?? options);
  if (!isMikroOrmWithoutListener(client)) return;
  warn(
    'sql-mikro-orm-version',
    'This version of MikroORM ends the process when the server closes a connection, for example after an idle timeout. ' +
      'Upgrade to MikroORM 7.2.5 or newer.',
  );
}

/** Recognises the versions of MikroORM 7 that do not listen for the errors of their pooled connections. */
function isMikroOrmWithoutListener(client: object): boolean {
  const connection = (client as Methods<'getDriver', Methods<'getConnection', unknown>>).getDriver().getConnection();
  return hasMethods(connection, 'createKyselyDialect', 'mapOptions') && !hasMethods(connection, 'handlePoolErrors');
}
