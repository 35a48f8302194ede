import { toRedisScheme } from './valkey.scheme.js';
import { type RedisTarget, TARGET_OPTIONS } from './redis.target.js';

/** Returns a copy with a Redis URL if the target has a Valkey URL, and otherwise the target itself. */
export function withRedisScheme(target: RedisTarget): RedisTarget {
  const options = target as Readonly<Record<string, unknown>>;
  const { url } = options;
  if (typeof url !== 'string' || toRedisScheme(url) === url) return target;
  // A spread would lose inherited options, such as the getters of a configuration class.
  const entries = TARGET_OPTIONS.filter((name) => name in options).map((name) => [name, options[name]] as const);
  return { ...Object.fromEntries(entries), url: toRedisScheme(url) };
}
