import type { RedisOptions } from 'ioredis';
import type { OnWarning } from '../../../core/backend/backend-warnings.js';
import { getNodeRedisAddress, type RedisAddress, toRedisAddress } from '../../../core/backend/redis-address.js';
import { warnAboutKeyPrefix } from './node-redis.client.js';
import type { RedisTarget } from './redis.target.js';
import { warnAboutInvalidSetting } from './setting.warnings.js';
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

  if (client !== undefined) return;

  // ioredis gets a copy, which lacks inherited properties such as the `host` of a URL object.
  const options: RedisOptions = { ...(connection as object) };
  const ignored = url === undefined && connection && !hasAddress(options) ? findIgnoredAddress(connection) : undefined;

  if (ignored) {
    warnAboutIgnoredAddress(ignored, onWarning);
    return;
  }

  if (url === undefined) warnAboutEmptyAddress(target, options, onWarning);
  warnAboutInvalidSetting(url, options, onWarning);
}

function hasAddress({ host, path, sentinels, Connector }: RedisOptions): boolean {
  return [host, path, sentinels, Connector].some(Boolean);
}

function warnAboutEmptyAddress(target: RedisTarget, options: RedisOptions, onWarning: OnWarning): void {
  const option = findEmptyAddress(target, options);
  if (option === undefined) return;
  onWarning(
    'redis-connection-default',
    `The Redis option \`${option}\` has no value, so the backend looks for the server on localhost. ` +
      'If the value comes from an environment variable, set that variable. If you mean localhost, name it.',
  );
}

/** An option that is present but empty suggests a variable that is not set. Leaving it out is taken as deliberate. */
function findEmptyAddress(target: RedisTarget, options: RedisOptions): string | undefined {
  if (options.sentinels) {
    const index = options.sentinels.findIndex((node) => Object.hasOwn(node, 'host') && !node.host);
    return index === -1 ? undefined : `connection.sentinels[${String(index)}].host`;
  }

  if (hasAddress(options) || options.tls?.host) return undefined;
  if ('url' in target) return 'url';
  if (!Reflect.get(target, 'connection')) return 'connection';
  const name = ['host', 'path', 'sentinels', 'url'].find((name) => name in options);
  return name && `connection.${name}`;
}

/** ioredis connects to localhost if its options have no address. That can work by accident, so this only warns. */
function warnAboutIgnoredAddress({ form, advice, address }: IgnoredAddress, onWarning: OnWarning): void {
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
  if (typeof connection === 'string' || connection instanceof URL) {
    return { form: 'is a URL', advice: 'Pass it as `url`.', address: readUrl(connection) };
  }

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

  if (Array.isArray(rootNodes ?? connection)) {
    return { form: 'has a list of nodes', advice: 'Pass a redis+cluster:// `url`.', address: undefined };
  }

  return undefined;
}

/** Like ioredis, accepts `host:port` without a scheme. */
function readUrl(url: unknown): RedisAddress | undefined {
  const text = String(url).trim();
  return getTargetAddress({ url: text.includes('://') ? text : `redis://${text}` });
}
