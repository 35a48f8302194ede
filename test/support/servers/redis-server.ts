import type { Redis } from 'ioredis';
import { LEAST_PRIVILEGES } from './least-privileges.js';
import { DedicatedServer } from './dedicated-server.js';
import type { ProgramLookup } from './programs.js';
import type { ServerDefinition } from './server-definition.js';
import { SERVER_DEFINITIONS } from './server-definitions.js';
import { withRedis } from '../clients/with-redis.js';

/**
 * The default user has a password, so that a test that omits the `locker` credentials cannot silently run as
 * administrator.
 */
export const ADMIN = { username: 'default', password: 'password-of-admin' } as const;
/** The user with the minimum privileges that nestjs-locked/redis needs. */
export const LOCKER = { username: 'locker', password: 'password-of-locker' } as const;

/** redis.conf settings, such as `{ maxmemory: '3mb' }`. */
export type RedisConfig = Readonly<Record<string, string>>;

/** A program to run instead of `redis-server`. */
export type RedisProgram = ProgramLookup;

export interface RedisOptions {
  /** Extends or overrides the settings of `startServer`. Data survives a kill unless `appendonly` is overridden. */
  readonly config?: RedisConfig | undefined;
  readonly environment?: NodeJS.ProcessEnv | undefined;
  readonly program?: RedisProgram | undefined;
}

/** A Redis server dedicated to one spec. */
export class RedisServer extends DedicatedServer {
  static async start(options: RedisOptions = {}, env: NodeJS.ProcessEnv = process.env): Promise<RedisServer> {
    const { config = {}, environment, program } = options;
    return new RedisServer(
      await DedicatedServer.launch({ ...createDefinition({ ...DEFAULTS, ...config }), ...program, environment }, env),
    );
  }

  /** The URL for the least-privileged user. */
  get url(): string {
    return this.#url(LOCKER);
  }

  /** The URL for the administrator. */
  get adminUrl(): string {
    return this.#url(ADMIN);
  }

  /** Runs the callback as the administrator, on a temporary connection. */
  administer<T>(work: (redis: Redis) => Promise<T>): Promise<T> {
    return withRedis(this.adminUrl, work);
  }

  #url({ username, password }: typeof ADMIN | typeof LOCKER): string {
    return `redis://${username}:${password}@${this.host}:${this.port}`;
  }
}

/** Starts a dedicated Redis server with custom settings. It can be killed and restarted. */
export function startRedis(options?: RedisOptions): Promise<RedisServer> {
  return RedisServer.start(options);
}

const DEFAULTS: RedisConfig = {
  requirepass: ADMIN.password,
  // No fsync is needed: acknowledged writes are in the operating system's page cache, which survives a kill.
  appendonly: 'yes',
  appendfsync: 'no',
};

function createDefinition(config: RedisConfig): ServerDefinition {
  const { redis } = SERVER_DEFINITIONS;
  const settings = Object.entries(config).flatMap(([name, value]) => [`--${name}`, value]);
  const user = ['--user', LOCKER.username, 'on', `>${LOCKER.password}`, ...LEAST_PRIVILEGES];
  return { ...redis, arguments: (port, folder) => [...redis.arguments(port, folder), ...settings, ...user] };
}
