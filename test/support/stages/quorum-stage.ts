import { randomUUID } from 'node:crypto';
import { redisQuorum } from 'nestjs-locked/redis';
import {
  type AcquireRequest,
  type Busy,
  type Hold,
  isBusy,
  type LockBackend,
} from '../../../lib/core/contract/backend.js';
import { isLockError } from '../../../lib/core/contract/errors.js';
import { pollUntil } from '../timing/ask-until.js';
import { type RedisServer, startRedis } from '../servers/redis-server.js';
import { startTogether, stopAll } from '../servers/start-together.js';

/** Three independent Redis servers for one test, and quorum backends that connect to all of them. */
export class QuorumFixture {
  readonly key = randomUUID();
  readonly #clients: LockBackend[] = [];

  private constructor(readonly servers: readonly RedisServer[]) {}

  static async open(): Promise<QuorumFixture> {
    return new QuorumFixture(await startTogether([startRedis(), startRedis(), startRedis()]));
  }

  client(): LockBackend {
    const client = redisQuorum(this.servers.map(({ url }) => ({ url })));
    this.#clients.push(client);
    return client;
  }

  server(number: 1 | 2 | 3): RedisServer {
    const server = this.servers[number - 1];
    if (!server) throw new Error('The quorum has only three servers.');
    return server;
  }

  tryAcquire(client: LockBackend, overrides: Partial<AcquireRequest> = {}): Promise<Hold | Busy> {
    const { signal } = new AbortController();
    const defaults = { key: this.key, owner: randomUUID(), leaseMs: 10_000, turns: 5, mode: 'exclusive' as const };
    return client.acquire({ ...defaults, mayWait: false, signal, ...overrides });
  }

  async acquireOrFail(client: LockBackend, overrides?: Partial<AcquireRequest>): Promise<Hold> {
    const result = await this.tryAcquire(client, overrides);
    if (isBusy(result)) throw new Error('Expected a grant, but the key is busy.');
    return result;
  }

  /** Retries until the key is granted. A client needs some time to notice that a server was killed or restarted. */
  async acquireEventually(client: LockBackend): Promise<Hold> {
    let hold: Hold | undefined;
    await pollUntil('the key is granted', async () => {
      const result = await this.tryAcquire(client).catch((error: unknown) => {
        if (isLockError(error)) return undefined;
        throw error;
      });
      if (result && !isBusy(result)) hold = result;
      return hold !== undefined;
    });
    if (!hold) throw new Error('unreachable');
    return hold;
  }

  /** Returns the value of the lock's key on one server. */
  getLockValue(number: 1 | 2 | 3): Promise<string | null> {
    return this.server(number).administer((redis) => redis.get(`lock:${this.key}`));
  }

  /** Raises the token floor, as if the server's clock had been `ms` ahead at its last grant of the key. */
  async setClockAhead(number: 1 | 2 | 3, ms: number): Promise<void> {
    const floor = String((Date.now() + ms) * 1000);
    await this.server(number).administer((redis) => redis.set(`nestjs-locked:floor{lock:${this.key}}`, floor));
  }

  async close(): Promise<void> {
    await Promise.all(this.#clients.map(async (client) => client.close?.()));
    await stopAll(this.servers);
  }
}
