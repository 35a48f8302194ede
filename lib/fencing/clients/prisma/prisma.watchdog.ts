/*
 * Prisma keeps a connection until the callback ends, even if the server has closed it. If every callback waits for a
 * second connection, all queries of the application hang. Prisma's own timeout would end that, but also a long
 * transaction that keeps working. This watchdog ends only a transaction whose connection is closed.
 */

import { startWatchdog } from '../../../core/time/watchdog.js';
import { getTransaction, type PrismaInternals } from './prisma.internals.js';

/** Covers the server's delay in closing an idle connection. */
const MARGIN_MS = 500;
const MAX_NESTING = 100;

/**
 * Returns the connection to the pool once it is closed. The callback keeps running, and its further queries fail.
 *
 * @param isClosed Sends a query. That restarts the server's idle timeout, so it is called less often than that expires.
 * @returns a function that stops the watchdog, or `undefined` if `tx` does not come from Prisma
 */
export function startPrismaWatchdog(
  tx: object,
  timeoutMs: number,
  isClosed: () => Promise<boolean>,
): (() => void) | undefined {
  if (!getTransaction(tx)) return undefined;
  // MySQL and MariaDB round the timeout up to whole seconds.
  const intervalMs = Math.ceil(timeoutMs / 1000) * 1000 + MARGIN_MS;
  let cancel: (() => void) | undefined;
  const schedule = (): void => {
    // Once the server has closed the connections, only this timer keeps a script from exiting in the middle of its call.
    cancel = startWatchdog(intervalMs, () => void check(), true);
  };

  const check = async (): Promise<void> => {
    const hasClosed = await isClosed();
    if (!cancel) return;
    if (hasClosed) await Promise.allSettled([rollBack(tx)]);
    else schedule();
  };

  schedule();

  return () => {
    cancel?.();
    cancel = undefined;
  };
}

/** Each rollback fails on the closed connection, but ends one level of nesting. P2028 says that none is left. */
async function rollBack(tx: Partial<PrismaInternals>): Promise<void> {
  for (let level = 0; level < MAX_NESTING; level++) {
    const [result] = await Promise.allSettled([tx._engine?.transaction('rollback', {}, getTransaction(tx))]);
    if (result.status === 'rejected' && Reflect.get(Object(result.reason) as object, 'code') === 'P2028') return;
  }
}
