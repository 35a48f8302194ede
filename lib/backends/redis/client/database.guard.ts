// The backend's connections use the database in the options of the user's client. If the application moves that client
// with SELECT, it expects the locks in another database. Following the client would split the locks of a key between
// two databases, so no script is sent while the two differ.

import { LockBackendError } from '../../../core/contract/errors.js';
import { TIMEOUT_SHARES } from '../../../core/contract/timeout-shares.js';
import { withTimeout } from '../../../core/time/watchdog.js';
import type { RedisClient, ScriptClient, ScriptSender } from './redis.client.js';

/** Compares the database of the user's client with that of one of the backend's connections. */
export interface DatabaseCheck {
  /** Whether both are known to be the same at this moment. */
  isConfirmed(connection: RedisClient): boolean;
  /**
   * @param key a Redis key that the connection is about to use
   * @throws LockBackendError if the databases differ
   */
  confirm(connection: RedisClient, key: string): Promise<void>;
}

/** Holds scripts back until the check has confirmed the database. They keep their order. */
export class DatabaseGuard implements ScriptSender {
  #pendingCheck: Promise<void> | undefined;

  constructor(
    private readonly sender: ScriptSender,
    private readonly connection: RedisClient,
    private readonly check: DatabaseCheck,
    private readonly operationTimeoutMs: number,
  ) {}

  evalsha(...args: Parameters<ScriptClient['evalsha']>): Promise<unknown> {
    if (this.#canSend) return this.sender.evalsha(...args);
    return this.#confirm(String(args[2])).then(() => this.sender.evalsha(...args));
  }

  eval(...args: Parameters<ScriptClient['eval']>): Promise<unknown> {
    if (this.#canSend) return this.sender.eval(...args);
    return this.#confirm(String(args[2])).then(() => this.sender.eval(...args));
  }

  ready(): Promise<void> {
    return this.sender.ready();
  }

  get #canSend(): boolean {
    return !this.#pendingCheck && this.check.isConfirmed(this.connection);
  }

  #confirm(key: string): Promise<void> {
    if (!this.#pendingCheck) {
      this.#pendingCheck = this.#runCheck(key);

      const cleanUp = (): void => {
        this.#pendingCheck = undefined;
      };

      // Registered first, so it runs just before the waiting scripts are sent. No newer script can overtake them.
      this.#pendingCheck.then(cleanUp, cleanUp);
    }

    return this.#pendingCheck;
  }

  async #runCheck(key: string): Promise<void> {
    const deadline = performance.now() + TIMEOUT_SHARES.redisConnect * this.operationTimeoutMs;
    // The error of the backend's own connection says best why Redis cannot be reached.
    await this.sender.ready();

    await withTimeout(this.check.confirm(this.connection, key), deadline - performance.now(), {
      onTimeout: () => Promise.reject(new Error('Database unknown: the client has not responded')),
    });
  }
}

/** A client that has not connected yet can still select a database as soon as it does. */
export function hasConnectListeners(client: { listenerCount(event: string): number }): boolean {
  return client.listenerCount('connect') + client.listenerCount('ready') > 0;
}

/** @param option the client's option that names the database */
export function createDatabaseError(connection: RedisClient, option: string): LockBackendError {
  return new LockBackendError(
    `The Redis \`client\` has left database ${String(connection.options.db ?? 0)}, in which the backend would keep the ` +
      `locks. Instead of calling select(), name the database in the client's URL or in its option \`${option}\`.`,
    { backend: 'redis', outcome: 'not-applied', transient: false },
  );
}
