const VALKEY_SCHEME = /^\s*valkey(?=s?(?:\+sentinel|\+cluster)?:)/i;

/**
 * Rewrites a Valkey URL as the Redis URL with the same meaning, such as `valkeys+cluster://` as `rediss+cluster://`.
 * Returns any other text unchanged.
 *
 * Call it where a URL enters the package. The code that enables TLS or compares addresses knows only the Redis schemes.
 */
export function toRedisScheme(url: string): string {
  return url.replace(VALKEY_SCHEME, 'redis');
}
