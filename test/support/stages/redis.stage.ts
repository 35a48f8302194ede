import { Redis } from 'ioredis';
import { redis, type RedisLockOptions } from '../../../lib/backends/redis/index.js';
import type { Locker } from '../../../lib/core/index.js';
import { pollUntil } from '../timing/ask-until.js';
import { listLeftoverKeys } from '../clients/leftovers.js';
import { type RedisConfig, type RedisServer, startRedis } from '../servers/redis-server.js';
import { ServerFixture } from './stage.js';
import { untilWaitersSubscribed } from '../clients/until-heard.js';

/** A Redis server, its least-privileged lock clients, and an admin connection for inspecting the stored state. */
export class RedisFixture extends ServerFixture {
  private constructor(
    readonly server: RedisServer,
    readonly admin: Redis,
  ) {
    super(server.url);
  }

  static async start(config?: RedisConfig, environment?: NodeJS.ProcessEnv): Promise<RedisFixture> {
    const server = await startRedis({ config, environment });
    const admin = new Redis(server.adminUrl);
    // Connection errors are expected, because tests kill the server.
    admin.on('error', () => undefined);
    return new RedisFixture(server, admin);
  }

  locker(target: string | RedisLockOptions = this.server.url): Locker {
    return this.createLocker(redis(typeof target === 'string' ? { url: target } : target));
  }

  queueLength(key: string): Promise<number> {
    return this.admin.zcard(`nestjs-locked:queue{lock:${key}}`);
  }

  /** Resolves when exactly `length` processes are queued for the key. */
  untilQueued(key: string, length: number): Promise<void> {
    return pollUntil(`${length} waiters are queued for ${key}`, async () => (await this.queueLength(key)) === length);
  }

  /** Counts the processes that are subscribed to wake-up notifications. */
  async countSubscribers(): Promise<number> {
    return (await this.admin.pubsub('CHANNELS', 'nestjs-locked:wake:*:counted')).length;
  }

  /** Resolves when all waiters for the key are subscribed to wake-up notifications. */
  untilWaitersSubscribed(key: string): Promise<void> {
    return untilWaitersSubscribed(this.admin, `lock:${key}`);
  }

  /** Returns the first token of the current hold, or 0. The lock's value is `<first token>.<count>.<owner>`. */
  async getToken(key: string): Promise<bigint> {
    return BigInt((await this.admin.get(`lock:${key}`))?.split('.')[0] ?? 0);
  }

  /** Lists all keys except the token floors, which are kept on purpose. */
  leftoverKeys(): Promise<string[]> {
    return listLeftoverKeys(this.server);
  }

  async stop(): Promise<void> {
    await this.closeClients();
    this.admin.disconnect();
    await this.server.stop();
  }
}
