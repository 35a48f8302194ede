import { setTimeout as pause } from 'node:timers/promises';
import { E_LOCK_NOT_OWNED, Verrou } from '@verrou/core';
import { knexStore } from '@verrou/core/drivers/knex';
import knex from 'knex';
import { detectEngine } from '../../sql/drivers/database.js';
import { wasStillHeld } from '../../support/adapter.js';
import type { LockAdapter, AdapterSettings } from '../../support/adapter.js';

/** Knex's own default. */
const DEFAULT_POOL_SIZE = 10;

export function open({ url, leaseMs, waitMs, retryMs, poolSize = DEFAULT_POOL_SIZE }: AdapterSettings): LockAdapter {
  const { hostname: host, port, username: user, password, pathname } = new URL(url);
  const connection = knex({
    client: detectEngine(url) === 'postgres' ? 'pg' : 'mysql2',
    connection: { host, port: Number(port), user, password, database: pathname.slice(1) },
    pool: { min: 0, max: poolSize },
  });
  const verrou = new Verrou({ default: 'sql', stores: { sql: { driver: knexStore({ connection }) } } });
  const retry = { delay: retryMs, timeout: waitMs };
  return {
    acquire: async (key) => {
      const lock = verrou.createLock(key, leaseMs);
      const acquired = await retryOnDeadlock(retryMs, () => lock.acquire({ retry }));
      if (!acquired) return undefined;
      return () => retryOnDeadlock(retryMs, () => wasStillHeld(lock.release(), E_LOCK_NOT_OWNED));
    },
    close: () => connection.destroy(),
  };
}

/**
 * Verrou's INSERT and DELETE on one row can deadlock in InnoDB. Verrou does not retry them, which would end the
 * benchmark early.
 */
async function retryOnDeadlock<T>(retryMs: number, work: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await work();
    } catch (error) {
      if ((error as { code?: unknown }).code !== 'ER_LOCK_DEADLOCK') throw error;
    }
    await pause(retryMs);
  }
}
