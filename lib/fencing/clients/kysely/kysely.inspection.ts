import { OPERATION_TIMEOUT_MS } from '../../../core/contract/deadline.js';
import { warnOnce } from '../../../core/warnings/warn.js';
import { withTimeout } from '../../../core/time/watchdog.js';
import type { Methods } from '../../transaction/client/transaction-client.js';
import { compileRawQuery } from './raw-query.js';
import { getFindings } from '../../../core/diagnostics/strict-mode.js';

type KyselyClass = new (config: object) => Methods<'transaction', Methods<'execute'>>;

/** Warns once if Kysely sends queries after its ROLLBACK, or if that cannot be ruled out. */
export async function inspectKysely(tx: object, client: object): Promise<void> {
  // `Transaction` extends `Kysely`.
  const [probe] = await Promise.allSettled([
    refusesQueryDuringRollback(Object.getPrototypeOf(tx.constructor) as KyselyClass),
  ]);
  if (probe.status === 'fulfilled' && probe.value) return;
  const message =
    'This version of Kysely is unsafe for transactions: it can send queued queries after its ROLLBACK, where they commit ' +
    'unfenced. Use Kysely 0.28.21, or 0.29.10 or a later stable version.';
  // A probe that could not run proves nothing.
  if (probe.status === 'fulfilled' && probe.value === false) getFindings(client).set('sql-kysely-version', message);
  warnOnce('sql-kysely-version', message);
}

/** Kysely does not expose its version, so this rolls back a transaction on a driver that has no database. */
async function refusesQueryDuringRollback(Kysely: KyselyClass): Promise<boolean | undefined> {
  let transaction: Methods<'executeQuery'>;
  let isRefused: boolean | undefined;
  const succeed = (): Promise<void> => Promise.resolve();
  const driver = {
    init: succeed,
    acquireConnection: () => Promise.resolve({ executeQuery: () => Promise.resolve({ rows: [] }) }),
    beginTransaction: succeed,
    async rollbackTransaction() {
      try {
        await transaction.executeQuery(compileRawQuery('SELECT 1'));
        isRefused = false;
      } catch {
        isRefused = true;
      }
    },
    releaseConnection: succeed,
  };
  const dialect = { createDriver: () => driver, createQueryCompiler: () => ({}), createAdapter: () => ({}) };
  const rollingBack = new Kysely({ dialect }).transaction().execute((tx: typeof transaction) => {
    transaction = tx;
    return Promise.reject(new Error('Roll back.'));
  });
  await withTimeout(Promise.allSettled([rollingBack]), OPERATION_TIMEOUT_MS);
  return isRefused;
}
