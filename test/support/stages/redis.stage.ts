import { Redis } from 'ioredis';
import { redis, type RedisLockOptions } from '../../../lib/backends/redis/index.js';
import type { Locker } from '../../../lib/core/index.js';
import { askUntil } from '../timing/ask-until.js';
import { leftovers } from '../clients/leftovers.js';
import { type RedisConfig, type RedisServer, startRedis } from '../servers/redis-server.js';
import { Stage } from './stage.js';
import { untilHeard } from '../clients/until-heard.js';

/** A Redis, those who contend for its locks as the user with the least rights, and a look behind their backs. */
export class RedisStage extends Stage {
  private constructor(
    readonly server: RedisServer,
    readonly admin: Redis,
  ) {
    super(server.url);
  }

  static async start(config?: RedisConfig, environment?: NodeJS.ProcessEnv): Promise<RedisStage> {
    const server = await startRedis({ config, environment });
    const admin = new Redis(server.adminUrl);
    // Servers are killed here.
    admin.on('error', () => undefined);
    return new RedisStage(server, admin);
  }

  locker(to: string | RedisLockOptions = this.server.url): Locker {
    return this.lockerOn(redis(typeof to === 'string' ? { url: to } : to));
  }

  queued(key: string): Promise<number> {
    return this.admin.zcard(`nestjs-locked:queue{lock:${key}}`);
  }

  /** Settles when so many processes queue for the key. */
  untilQueued(key: string, length: number): Promise<void> {
    return askUntil(`${length} queue for ${key}`, async () => (await this.queued(key)) === length);
  }

  /** How many processes hear of their grants. */
  async listening(): Promise<number> {
    return (await this.admin.pubsub('CHANNELS', 'nestjs-locked:wake:*:counted')).length;
  }

  /** Settles when all who wait for the key hear of their grants. */
  untilHeard(key: string): Promise<void> {
    return untilHeard(this.admin, `lock:${key}`);
  }

  /** What the lock of a key holds: `<first token>.<count>.<owner>`. */
  async tokenOf(key: string): Promise<bigint> {
    return BigInt((await this.admin.get(`lock:${key}`))?.split('.')[0] ?? 0);
  }

  /** All that is stored but the token floors, which are kept on purpose. */
  leftovers(): Promise<string[]> {
    return leftovers(this.server);
  }

  async stop(): Promise<void> {
    await this.endAll();
    this.admin.disconnect();
    await this.server.stop();
  }
}
