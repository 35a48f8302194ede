// Prisma sends the queries of one tick as a batch. If the server rejects one, Prisma skips the rest and resolves them to
// `undefined`. A query that was not awaited could so suppress a write of the callback, a COMMIT or a ROLLBACK.

import { LockUsageError } from '../../../core/contract/errors.js';
import { intercept } from '../../../core/util/intercept.js';
import { clientScopes } from '../../transaction/scope/current-transaction.js';

const MAX_ATTEMPTS = 1_000;

export async function sendUntilRun(send: () => unknown): Promise<unknown> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const result = await send();
    if (result !== undefined) return result;
  }
  throw new LockUsageError(
    'Prisma keeps skipping a statement, because queries that were not awaited keep failing. Await every query.',
  );
}

/** Makes the client behind `tx` send a skipped query again, if the callback of a fenced transaction has started it. */
export function resendSkippedQueries(tx: object): void {
  const loader = (tx as { _requestHandler?: { dataloader?: object } })['_requestHandler']?.dataloader;
  if (!loader) return;
  intercept(loader, 'request', ([request], send) => {
    const isInteractive = (request as { transaction?: { kind?: unknown } }).transaction?.kind === 'itx';
    return isInteractive && clientScopes.find(() => true) ? sendUntilRun(() => send(request)) : send(request);
  });
}
