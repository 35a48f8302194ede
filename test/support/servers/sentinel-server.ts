import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Redis } from 'ioredis';
import { DedicatedServer } from './dedicated-server.js';
import { ADMIN, type RedisServer } from './redis-server.js';
import type { ServerDefinition } from './server-definition.js';
import { SERVER_DEFINITIONS } from './server-definitions.js';
import type { ServerProgram } from './server-program.js';
import { withRedis } from '../clients/with-redis.js';

const QUORUM = 2;

/** The time after which a failed failover, such as one with a split vote, is retried. */
const RETRY_AFTER_MS = 4_000;

/** Shortens Sentinel's internal intervals. With the defaults, discovery takes seconds. */
const FAST_INTERVALS = ['INFO-PERIOD', 100, 'PUBLISH-PERIOD', 100, 'ASK-PERIOD', 100, 'TILT-PERIOD', 1_000];

/** The fields that a Sentinel reports for a server. */
type Report = Readonly<Record<string, string>>;

/** A single Redis Sentinel process. */
export class SentinelServer extends DedicatedServer {
  readonly #password: string | undefined;

  private constructor(server: ServerProgram, password: string | undefined) {
    super(server);
    this.#password = password;
  }

  /** @param password the password that clients must send. By default, none is required. */
  static async start({ password }: { password?: string } = {}): Promise<SentinelServer> {
    return new SentinelServer(await DedicatedServer.launch(createDefinition(password)), password);
  }

  /** Starts monitoring a master. The Sentinel discovers the replicas and the other Sentinels through it. */
  async watch(name: string, master: RedisServer, downAfterMs: number): Promise<void> {
    const credentials = ['auth-user', ADMIN.username, 'auth-pass', ADMIN.password];
    const times = ['down-after-milliseconds', downAfterMs, 'failover-timeout', RETRY_AFTER_MS / 2];
    await this.#withClient(async (redis) => {
      await redis.call('SENTINEL', 'DEBUG', ...FAST_INTERVALS);
      await redis.call('SENTINEL', 'MONITOR', name, master.host, master.port, QUORUM);
      await redis.call('SENTINEL', 'SET', name, ...credentials, ...times);
    });
  }

  async setDownAfter(name: string, ms: number): Promise<void> {
    await this.#withClient((redis) => redis.call('SENTINEL', 'SET', name, 'down-after-milliseconds', ms));
  }

  async masterPort(name: string): Promise<number> {
    const address = await this.#withClient((redis) => redis.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', name));
    return Number((address as string[])[1]);
  }

  /** Returns the reports on the master and its replicas. */
  async reports(name: string): Promise<{ master: Report; replicas: Report[] }> {
    return this.#withClient(async (redis) => ({
      master: toReport((await redis.call('SENTINEL', 'MASTER', name)) as string[]),
      replicas: ((await redis.call('SENTINEL', 'REPLICAS', name)) as string[][]).map(toReport),
    }));
  }

  #withClient<T>(work: (redis: Redis) => Promise<T>): Promise<T> {
    const url = new URL(SERVER_DEFINITIONS.redis.url(this.port));
    url.password = this.#password ?? '';
    return withRedis(url.href, work);
  }
}

/**
 * A Sentinel needs a config file for its state. The file starts empty, and `watch()` configures the master at runtime.
 */
function createDefinition(password: string | undefined): ServerDefinition {
  return {
    ...SERVER_DEFINITIONS.redis,
    ready: /Sentinel ID is/,
    prepare: ({ folder }) => writeFile(join(folder, 'sentinel.conf'), '', { flag: 'a' }),
    arguments: (port, folder) => [
      ...[join(folder, 'sentinel.conf'), '--sentinel'],
      ...['--port', String(port), '--bind', '127.0.0.1', '--dir', folder],
      ...(password === undefined ? [] : ['--requirepass', password]),
    ],
  };
}

function toReport(flat: readonly string[]): Report {
  const names = flat.filter((_, index) => index % 2 === 0);
  return Object.fromEntries(names.map((name, index) => [name, flat[2 * index + 1] ?? '']));
}
