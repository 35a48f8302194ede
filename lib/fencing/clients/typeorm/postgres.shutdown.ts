// On PostgreSQL, `DataSource.destroy()` returns every connection to the pool, even with a transaction open. A caller that
// is waiting for a connection would continue that transaction, and commit half of it.

import type { Driver, QueryRunner } from 'typeorm';
import { intercept } from '../../../core/util/intercept.js';

interface Shutdown {
  isRunning: boolean;
  /** Each function closes the connection of one transaction. */
  readonly closers: Set<() => void>;
}

const shutdowns = new WeakMap<Driver, Shutdown>();

/**
 * Waits for the runner's connection, and closes it when the DataSource is destroyed. The runner then fails like any other
 * released one.
 *
 * @returns a function to call before the runner is released
 */
export async function closeOnDestroy(
  driver: Driver,
  runner: QueryRunner,
  connecting: Promise<void> | undefined,
): Promise<() => void> {
  // The connection may arrive during the shutdown.
  const shutdown = watchShutdown(driver);
  await connecting;
  const connection = (await runner.connect()) as { end(): Promise<void> };
  const release = runner.release.bind(runner);
  // Both take effect immediately. Waiting for them would leave the pool open for further callers.
  const close = (): void => {
    if (!runner.isReleased) void Promise.allSettled([connection.end(), release()]);
  };
  if (shutdown.isRunning) close();
  shutdown.closers.add(close);
  return () => shutdown.closers.delete(close);
}

function watchShutdown(driver: Driver): Shutdown {
  const known = shutdowns.get(driver);
  if (known) return known;
  const shutdown: Shutdown = { isRunning: false, closers: new Set() };
  shutdowns.set(driver, shutdown);
  intercept(driver, 'disconnect', async (args, disconnect) => {
    shutdown.isRunning = true;
    for (const close of shutdown.closers) close();
    try {
      return await disconnect(...args);
    } finally {
      shutdown.isRunning = false;
    }
  });
  return shutdown;
}
