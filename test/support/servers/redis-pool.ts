import { type RedisServer, startRedis } from './redis-server.js';

/**
 * Reusable servers for concurrent tests that do not kill or reconfigure them. Each test gets an empty server to itself.
 */
export class RedisPool {
  readonly #all: Promise<RedisServer>[] = [];
  readonly #idle: RedisServer[] = [];

  async acquire(): Promise<RedisServer> {
    const idle = this.#idle.pop();
    if (idle) return idle;
    const started = startRedis();
    this.#all.push(started);
    return await started;
  }

  async release(server: RedisServer): Promise<void> {
    await server.administer((admin) => admin.flushall());
    this.#idle.push(server);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#all.map(async (started) => (await started).stop()));
  }
}
