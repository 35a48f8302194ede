// Recognises the driver `postgres` behind Drizzle, Kysely or a hand-written client, and shows the statements of its
// transactions to their monitor (statement.monitor.ts).

import { warn } from '../../core/warnings/warn.js';
import { addInterceptor, type Method } from '../../core/util/intercept.js';
import type { StatementMonitor } from '../transaction/statements/statement.monitor.js';
import { hasMethods } from '../transaction/client/transaction-client.js';
import { getFindings } from '../../core/diagnostics/strict-mode.js';

const warnedPools = new WeakSet<object>();

export function isPostgresJs(pool: unknown): boolean {
  return hasMethods(pool, 'unsafe');
}

/** Version 3 of `postgres`, which has no `stats`, sends the rest of a closed transaction on a new connection, unfenced. */
export function isPostgresJs3(pool: unknown): boolean {
  return isPostgresJs(pool) && !('stats' in (pool as object));
}

export function warnAboutPostgresJs3(pool: object, client = pool): void {
  if (!isPostgresJs3(pool)) return;
  const message =
    'Version 3 of the package `postgres` is unsafe for fenced transactions: after a server timeout, it sends the remaining ' +
    'queries outside the transaction. Upgrade it to version 4, or use `pg`.';
  getFindings(client).set('sql-postgres-js-version', message);
  if (!warnedPools.has(pool)) warn('sql-postgres-js-version', message);
  warnedPools.add(pool);
}

/** Each savepoint has an `sql` object of its own. */
export function watchPostgresJs(sql: object, monitor: StatementMonitor): void {
  const watchCallback = (work: unknown): unknown => {
    if (typeof work !== 'function') return work;

    return (inner: object, ...rest: unknown[]) => {
      watchPostgresJs(inner, monitor);
      return (work as Method)(inner, ...rest);
    };
  };

  // A name can precede the callback.
  addInterceptor(sql, 'savepoint', (args, savepoint) => savepoint(...args.map(watchCallback)));
  monitor.watchConnection(sql, 'unsafe');
}
