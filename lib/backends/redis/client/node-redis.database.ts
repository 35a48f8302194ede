import { randomUUID } from 'node:crypto';
import { addInterceptor } from '../../../core/util/intercept.js';
import { createDatabaseError, type DatabaseCheck, hasConnectListeners } from './database.guard.js';
import type { NodeRedis } from './node-redis.duplicate.js';
import type { RedisClient } from './redis.client.js';

/** The marker expires if the process cannot delete it. */
const MARKER_TTL_MS = 60_000;

/**
 * Checks that the user's node-redis client is still in the database that the backend's connections use (see
 * `database.guard.ts`).
 *
 * node-redis keeps its current database private, and CLIENT INFO needs a further privilege. So the backend's connection
 * writes a temporary key (the marker), which the user's client must find. That happens before the first script, and
 * after each SELECT.
 */
export class NodeRedisDatabaseCheck implements DatabaseCheck {
  readonly #client: NodeRedis;
  #selectCount = 0;
  /** The value of `#selectCount` at the start of the last check that has passed. */
  #confirmedCount: number | undefined;
  #nextConnection: Promise<void> | undefined;

  constructor(client: NodeRedis) {
    this.#client = client;
    this.#countSelects();
  }

  isConfirmed(): boolean {
    if (this.#confirmedCount === this.#selectCount) return true;
    return this.#selectCount === 0 && !this.#client.isOpen && !hasConnectListeners(this.#client);
  }

  async confirm(connection: RedisClient, key: string): Promise<void> {
    let hasFailed = false;

    while (!this.isConfirmed()) {
      if (!this.#client.isReady) await this.#waitUntilReady();
      const selectCount = this.#selectCount;

      if (await this.#findsMarker(connection, key)) {
        this.#confirmedCount = selectCount;
        continue;
      }

      // A SELECT during the check may have returned the client to its database, so the check is repeated once.
      if (hasFailed || selectCount === this.#selectCount) throw createDatabaseError(connection, 'database');
      hasFailed = true;
    }
  }

  async #findsMarker(connection: RedisClient, key: string): Promise<boolean> {
    // An ACL that allows the key by a prefix also allows this name.
    const marker = `${key}:nestjs-locked:${randomUUID()}`;
    await connection.call('set', marker, '1', 'PX', MARKER_TTL_MS);
    const value = await this.#client.sendCommand(['GET', marker]);
    await connection.call('del', marker);
    if (value !== null) return true;

    // A lagging replica lacks the marker too. It rejects this write, so that the call fails as in an outage.
    await this.#client.sendCommand(['DEL', marker]);
    return false;
  }

  #waitUntilReady(): Promise<void> {
    return (this.#nextConnection ??= new Promise((resolve) => {
      this.#client.once('ready', () => {
        this.#nextConnection = undefined;
        resolve();
      });
    }));
  }

  #countSelects(): void {
    // Since node-redis 5, a client and its variants, such as `withTypeMapping()`, inherit their methods from `_self`.
    const { _self: target = this.#client } = this.#client as { readonly _self?: object };

    for (const method of ['select', 'SELECT']) {
      addInterceptor(target, method, (args, proceed) => {
        this.#selectCount++;
        return proceed(...args);
      });
    }

    addInterceptor(target, 'sendCommand', (args, proceed) => {
      const [command] = args;
      if (Array.isArray(command) && /^select$/i.test(String(command[0]))) this.#selectCount++;
      return proceed(...args);
    });
  }
}
