import { type RedisServer, startRedis } from './redis-server.js';

/** Servers for tests that run side by side and hurt none of them: each test has one for itself, and the next test gets it empty. */
export class RedisPool {
  readonly #all: Promise<RedisServer>[] = [];
  readonly #idle: RedisServer[] = [];

  async take(): Promise<RedisServer> {
    const idle = this.#idle.pop();
    if (idle) return idle;
    const started = startRedis();
    this.#all.push(started);
    return await started;
  }

  async giveBack(server: RedisServer): Promise<void> {
    await server.administer((admin) => admin.flushall());
    this.#idle.push(server);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#all.map(async (started) => (await started).stop()));
  }
}
