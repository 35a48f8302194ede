import type { RedisOptions } from 'ioredis';
import type { OnWarning } from '../../../core/backend/backend-warnings.js';
import { getNodeRedisAddress, type RedisAddress, toRedisAddress } from '../../../core/backend/redis-address.js';
import { warnAboutKeyPrefix } from './node-redis.client.js';
import type { RedisTarget } from './redis.target.js';
import { getTargetAddress } from './target.address.js';

/** An address in `connection` that ioredis does not read. */
interface IgnoredAddress {
  /** How the address was given, such as "is a URL". */
  readonly form: string;
  readonly advice: string;
  /** `undefined` if it is not that of a single server, or cannot be read. */
  readonly address: RedisAddress | undefined;
}

/** Reports the problems of a valid target that show without connecting. */
export function warnAboutTarget(target: RedisTarget, onWarning: OnWarning): void {
  const { url, connection, client } = target as {
    readonly url?: string;
    readonly connection?: unknown;
    readonly client?: { readonly options?: RedisOptions };
  };
  warnAboutKeyPrefix(target, onWarning);
  if (client?.options?.sentinels) {
    onWarning(
      'redis-sentinel-client',
      'The Redis `client` uses Sentinel. After a planned failover, it stays on the old master for about 10 s, so a ' +
        'key can have two holders. Pass a redis+sentinel:// `url` or `connection` instead, so that locks follow the ' +
        'failover.',
    );
  }
  if (url === undefined && connection) warnAboutIgnoredAddress(connection, onWarning);
}

/** ioredis connects to localhost if its options have no address. That can work by accident, so this only warns. */
function warnAboutIgnoredAddress(connection: unknown, onWarning: OnWarning): void {
  // ioredis gets a copy, which lacks inherited properties such as the `host` of a URL object.
  const options: RedisOptions = { ...(connection as object) };
  const hasAddress = [options.host, options.path, options.sentinels, options.Connector].some(Boolean);
  const ignored = hasAddress ? undefined : findIgnoredAddress(connection);
  if (!ignored) return;
  const { form, advice, address } = ignored;
  const fallback = toRedisAddress({});
  const isDefault = address?.server === fallback.server && address.database === fallback.database;
  const problem = `The Redis option \`connection\` ${form}, which is ignored, so locks are kept on localhost.`;
  if (isDefault) {
    onWarning('redis-connection-default', `${problem} That works only while your Redis is there. ${advice}`);
  } else {
    onWarning(
      'redis-connection-ignored',
      `${problem} Processes on different hosts can hold the same lock at the same time. ${advice} ` +
        'That moves the locks, so stop the old processes first.',
    );
  }
}

function findIgnoredAddress(connection: unknown): IgnoredAddress | undefined {
  if (typeof connection === 'string' || connection instanceof URL)
    return { form: 'is a URL', advice: 'Pass it as `url`.', address: readUrl(connection) };
  const { url, socket, duplicate, rootNodes } = connection as Readonly<Record<string, unknown>>;
  if (typeof duplicate === 'function') {
    const address = getTargetAddress({ client: connection } as RedisTarget);
    return { form: 'is a client', advice: 'Pass it as `client`.', address };
  }
  if (url) return { form: 'has a `url`', advice: 'Pass `url` next to `connection`.', address: readUrl(url) };
  if (socket) {
    const address = getNodeRedisAddress(connection as object);
    return { form: 'has the `socket` of node-redis', advice: 'Set `host` and `port`, or pass a `url`.', address };
  }
  if (Array.isArray(rootNodes ?? connection))
    return { form: 'has a list of nodes', advice: 'Pass a redis+cluster:// `url`.', address: undefined };
  return undefined;
}

/** Like ioredis, accepts `host:port` without a scheme. */
function readUrl(url: unknown): RedisAddress | undefined {
  const text = String(url).trim();
  return getTargetAddress({ url: text.includes('://') ? text : `redis://${text}` });
}
