import type { Redis } from 'ioredis';
import { createDatabaseError, type DatabaseCheck, hasConnectListeners } from './database.guard.js';
import type { RedisClient } from './redis.client.js';

/**
 * Checks that the user's ioredis client is still in the database that the backend's connections use (see
 * `database.guard.ts`). ioredis records each SELECT when it is called, so this check sends no command.
 */
export class IoredisDatabaseCheck implements DatabaseCheck {
  readonly #client: Redis;
  #hasConnected = false;
  #firstConnection: Promise<unknown> | undefined;

  constructor(client: Redis) {
    this.#client = client;
  }

  isConfirmed(connection: RedisClient): boolean {
    return this.#isDatabaseKnown() && this.#usesDatabaseOf(connection);
  }

  async confirm(connection: RedisClient): Promise<void> {
    if (!this.#isDatabaseKnown()) await this.#waitForFirstConnection();
    if (!this.#usesDatabaseOf(connection)) throw createDatabaseError(connection, 'db');
  }

  /** Before its first connection, a client may still select another database in a `connect` or `ready` listener. */
  #isDatabaseKnown(): boolean {
    const { status } = this.#client;
    this.#hasConnected ||= status === 'ready';
    return this.#hasConnected || (['wait', 'end'].includes(status) && !hasConnectListeners(this.#client));
  }

  async #waitForFirstConnection(): Promise<void> {
    const client = this.#client;
    this.#firstConnection ??= new Promise((resolve) => client.once('ready', resolve));
    // The client has `lazyConnect`, and only connecting it shows what its listeners do. It reports a failure itself.
    if (client.status === 'wait') client.connect().catch(() => undefined);

    await this.#firstConnection;
    this.#hasConnected = true;
  }

  #usesDatabaseOf(connection: RedisClient): boolean {
    const { condition, options } = this.#client;
    // While ioredis 5 reconnects, this has the database to which it will return.
    const { prevCondition } = this.#client as unknown as { prevCondition?: Redis['condition'] };
    const database: unknown = (prevCondition ?? condition)?.select ?? options.db;
    const expected: unknown = connection.options.db;
    return Number(database ?? 0) === Number(expected ?? 0);
  }
}
