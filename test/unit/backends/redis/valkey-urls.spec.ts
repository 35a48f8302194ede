import { loadBackend } from '../../../../lib/backends/backend.loader.js';
import { redis, redisQuorum } from '../../../../lib/backends/redis/index.js';
import { findSharedDatabase } from '../../../../lib/core/backend/shared-database.js';
import { toRedisScheme } from '../../../../lib/backends/redis/client/valkey.scheme.js';

// These tests only parse URLs. A backend does not connect before its first request.

it.each([
  ['valkey://h/1', 'redis://h/1'],
  ['valkeys://valkey:valkey@valkey', 'rediss://valkey:valkey@valkey'],
  ['valkey+sentinel://h/valkey', 'redis+sentinel://h/valkey'],
  ['valkeys+sentinel://h/shop', 'rediss+sentinel://h/shop'],
  ['valkey+cluster://a,b', 'redis+cluster://a,b'],
  ['valkeys+cluster://a,b', 'rediss+cluster://a,b'],
  [' VALKEYS://h', 'redisS://h'],
])('accepts %p as %p', async (url, translated) => {
  expect(toRedisScheme(url)).toBe(translated);
  expect([redis({ url }).name, (await loadBackend(url)).name]).toEqual(['redis', 'redis']);
});

it.each(['redis://valkey:6379', 'valkey+unix://h', 'valkeyss://h', 'sqlite:valkey:'])(
  'does not translate %s',
  (url) => {
    expect(toRedisScheme(url)).toBe(url);
  },
);

it.each(['valkey', 'valkeys'])('knows the database of a %s:// URL, also in a quorum', (scheme) => {
  const targets = ['a', 'b', 'c'].map((host) => ({ url: `${scheme}://${host}/2` }));
  for (const backend of [redis({ url: `${scheme}://b/2` }), redisQuorum(targets)]) {
    expect(findSharedDatabase(backend, { socket: { host: 'b' }, database: 2 })).toBe('b:6379/2');
    expect(findSharedDatabase(backend, { socket: { host: 'b' }, database: 0 })).toBeUndefined();
  }
});

it('does not give a server two votes in a quorum', () => {
  const toTargets = (...urls: string[]) => urls.map((url) => ({ url }));
  expect(() => redisQuorum(toTargets('redis://a', 'valkey://a', 'redis://b'))).toThrow('the same server twice');
  expect(() => redisQuorum(toTargets('valkey://a/1', 'redis://b', 'valkeys://a:6379'))).toThrow('as nodes 1 and 3');
});

it('reads the getters of a configuration class', () => {
  class Config {
    readonly url = 'valkey://h';
    get connection() {
      return { db: 1 };
    }
  }
  expect(() => redis(new Config())).toThrow('has `db`, but `url` is set too');
});

it('gives the advice for an unencoded password, without revealing it', () => {
  const open = () => redis({ url: 'valkeys://app:canary/canary@h' });
  expect(open).toThrow('Percent-encode');
  expect(open).not.toThrow('canary');
});
