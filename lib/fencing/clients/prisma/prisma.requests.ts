// Prisma sends the queries of one tick as a batch. If the server rejects one, Prisma skips the rest and resolves them to
// `undefined`. A query that was not awaited could so suppress a write of the callback, a COMMIT or a ROLLBACK.
//
// This file intercepts a client's requests to send a skipped one again. It also passes those of a fenced transaction,
// and its end, through the transaction's tracker in request.tracker.ts.

import { LockUsageError } from '../../../core/contract/errors.js';
import { intercept, type Method } from '../../../core/util/intercept.js';
import { clientScopes } from '../../transaction/scope/current-transaction.js';
import type { StatementMonitor } from '../../transaction/statements/statement.monitor.js';
import { getTransaction, type PrismaInternals, type PrismaTransaction, type Request } from './prisma.internals.js';
import { findRequestTracker, startTracking } from './request.tracker.js';

const MAX_ATTEMPTS = 1_000;

/** Repeats `send` for as long as Prisma skips its query. */
export async function sendUntilRun(send: () => unknown): Promise<unknown> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const result = await send();
    const wasSkipped = result === undefined;
    if (!wasSkipped) return result;
  }

  throw new LockUsageError(
    'Prisma keeps skipping a statement, because queries that were not awaited keep failing. Await every query.',
  );
}

/**
 * Call this at the start of each fenced transaction. The interceptors stay, and serve all transactions of the client.
 *
 * @returns a function to call once `tx` has ended
 */
export function watchRequests(tx: Partial<PrismaInternals>, monitor: StatementMonitor): () => void {
  const stopTracking = startTracking(getTransaction(tx)?.id, monitor);
  // A mock has neither object.
  intercept(tx._requestHandler?.dataloader ?? {}, 'request', sendQuery);
  intercept(tx._engine ?? {}, 'transaction', sendTransactionCommand);
  return stopTracking;
}

function sendQuery(args: unknown[], send: Method): unknown {
  const request = args[0] as Request;
  const sendOnce = () => send(...args) as Promise<unknown>;
  const start = resendsIfSkipped(request) ? () => sendUntilRun(sendOnce) : sendOnce;
  const tracker = findRequestTracker(request.transaction?.id);
  return tracker ? tracker.sendQuery(request, start) : start();
}

/** Only a query of an interactive transaction is sent again, and only if the calling code is in a fenced one. */
function resendsIfSkipped({ transaction }: Request): boolean {
  const isInteractive = transaction?.kind === 'itx';
  return isInteractive && clientScopes.find(() => true) !== undefined;
}

/** The engine's arguments are the command, its headers, and for COMMIT and ROLLBACK the transaction. */
function sendTransactionCommand(args: unknown[], send: Method): unknown {
  const transaction = args[2] as PrismaTransaction | undefined;
  const tracker = findRequestTracker(transaction?.id);
  return tracker ? tracker.sendEnd(() => send(...args)) : send(...args);
}
