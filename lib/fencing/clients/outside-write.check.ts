/*
 * Refuses a write that the code of a fenced transaction sends through the registered client, but on another connection.
 *
 * Each adapter intercepts the place through which all statements of its library pass. There it knows the connection, and
 * a source: an object that the client shares with its copies and transactions, such as the pool. Code outside a fenced
 * transaction pays for one read of the async context.
 */

import type { SqlEngine } from '../../sql-common/engine.js';
import { getHooks } from '../transaction/client/client-adapter.js';
import { checkQueryOutside } from '../transaction/scope/query.checks.js';
import { isWrite } from '../transaction/statements/is-write.js';
import { isFencedConnection, type StatementMonitor } from '../transaction/statements/statement.monitor.js';
import { getSql, listStatements } from '../transaction/statements/transaction-control.js';
import { findScope, getView } from './joined.client.js';

const PROBLEM = 'wrote outside its fenced transaction. This is unsafe: the write is neither fenced nor rolled back.';
const HOST_ADVICE =
  'Use txHost.tx, without Propagation.RequiresNew or Propagation.NotSupported. If the write is meant to be independent, ' +
  'keep it as it is, and wrap it in detached().';

/** The last sentence of the advice for most clients. */
export const USE_DETACHED = 'If the write is meant to be independent, wrap it in detached().';

interface Guard {
  readonly source: unknown;
  readonly engine: SqlEngine;
  readonly advice: string;
}

/** By the registered client. */
const guards = new WeakMap<object, Guard>();

/**
 * Makes {@link checkOutsideWrite} apply to the monitor's client. Call it only if the transaction's own statements can be
 * told from others.
 *
 * @param advice How to write inside the transaction with this client, and how to write outside it on purpose.
 */
export function guardSource({ client, engine }: StatementMonitor, source: unknown, advice: string): void {
  guards.set(getView(client.client), { source, engine, advice: getHooks(client).usesHost ? HOST_ADVICE : advice });
}

/**
 * Call this before a statement is sent.
 *
 * @param connection `undefined` if the pool has yet to choose one.
 * @throws LockUsageError if the write is refused. The transaction then cannot commit.
 */
export function checkOutsideWrite(source: unknown, connection: unknown, statement: unknown): void {
  if (source === undefined || isFencedConnection(connection)) return;
  const scope = findScope((client) => guards.get(client)?.source === source);
  const guard = scope && guards.get(getView(scope.client));
  if (!guard || !hasWrite(getSql(statement), guard.engine)) return;
  checkQueryOutside(scope.unit, true, `${PROBLEM} ${guard.advice}`);
}

function hasWrite(sql: string, engine: SqlEngine): boolean {
  return isWrite(sql) || (sql.includes(';') && listStatements(sql, engine).some(isWrite));
}
