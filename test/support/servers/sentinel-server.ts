import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Redis } from 'ioredis';
import { DedicatedServer } from './dedicated-server.js';
import { ADMIN, type RedisConfig, type RedisProgram } from './redis-server.js';
import type { ServerDefinition } from './server-definition.js';
import { SERVER_DEFINITIONS } from './server-definitions.js';
import type { ServerProgram } from './server-program.js';
import { withRedis } from '../clients/with-redis.js';

const QUORUM = 2;

/** The time after which a failed failover, such as one with a split vote, is retried. */
const RETRY_AFTER_MS = 4_000;

/** Shortens Sentinel's internal intervals. With the defaults, discovery takes seconds. */
const FAST_INTERVALS = ['INFO-PERIOD', 100, 'PUBLISH-PERIOD', 100, 'ASK-PERIOD', 100, 'TILT-PERIOD', 1_000];

const DEFAULT_INTERVALS = ['INFO-PERIOD', 10_000, 'PUBLISH-PERIOD', 2_000, 'ASK-PERIOD', 1_000];
const DEFAULT_FAILOVER_TIMEOUT_MS = 180_000;

interface SentinelOptions {
  /** The password that clients must send. By default, none is required. */
  readonly password?: string;
  readonly config?: RedisConfig;
  readonly program?: RedisProgram | undefined;
}

/** The fields that a Sentinel reports for a server. */
type Report = Readonly<Record<string, string>>;

/** A single Redis Sentinel process. */
export class SentinelServer extends DedicatedServer {
  readonly #password: string | undefined;

  private constructor(server: ServerProgram, password: string | undefined) {
    super(server);
    this.#password = password;
  }

  static async start(options: SentinelOptions = {}): Promise<SentinelServer> {
    return new SentinelServer(await DedicatedServer.launch(createDefinition(options)), options.password);
  }

  /** Starts monitoring a master. The Sentinel discovers the replicas and the other Sentinels through it. */
  async watch(name: string, master: { host: string; port: number }, downAfterMs: number): Promise<void> {
    const credentials = ['auth-user', ADMIN.username, 'auth-pass', ADMIN.password];
    const times = ['down-after-milliseconds', downAfterMs, 'failover-timeout', RETRY_AFTER_MS / 2];
    await this.#withClient(async (redis) => {
      await redis.call('SENTINEL', 'DEBUG', ...FAST_INTERVALS);
      await redis.call('SENTINEL', 'MONITOR', name, master.host, master.port, QUORUM);
      await redis.call('SENTINEL', 'SET', name, ...credentials, ...times);
    });
  }

  /** Restores the timing of a production Sentinel, which leaves a replaced master writable for about 11 s. */
  async useDefaultTiming(name: string): Promise<void> {
    await this.call('SENTINEL', 'DEBUG', ...DEFAULT_INTERVALS);
    await this.call('SENTINEL', 'SET', name, 'failover-timeout', DEFAULT_FAILOVER_TIMEOUT_MS);
  }

  async useFastTiming(): Promise<void> {
    await this.call('SENTINEL', 'DEBUG', ...FAST_INTERVALS);
  }

  /** Sends a command as the administrator, on a temporary connection. */
  call(command: string, ...args: (string | number)[]): Promise<unknown> {
    return this.#withClient((redis) => redis.call(command, ...args));
  }

  async countSubscribers(): Promise<number> {
    const clients = String(await this.call('CLIENT', 'LIST', 'TYPE', 'pubsub'));
    return clients.split('\n').filter((line) => line !== '').length;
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
function createDefinition({ password, config = {}, program }: SentinelOptions): ServerDefinition {
  return {
    ...SERVER_DEFINITIONS.redis,
    ...program,
    ready: /Sentinel ID is/,
    prepare: ({ folder }) => writeFile(join(folder, 'sentinel.conf'), '', { flag: 'a' }),
    arguments: (port, folder) => [
      ...[join(folder, 'sentinel.conf'), '--sentinel'],
      ...['--port', String(port), '--bind', '127.0.0.1', '--dir', folder],
      ...(password === undefined ? [] : ['--requirepass', password]),
      ...Object.entries(config).flatMap(([name, value]) => [`--${name}`, value]),
    ],
  };
}

function toReport(flat: readonly string[]): Report {
  const names = flat.filter((_, index) => index % 2 === 0);
  return Object.fromEntries(names.map((name, index) => [name, flat[2 * index + 1] ?? '']));
}
