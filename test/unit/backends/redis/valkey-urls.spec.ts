import { loadBackend } from '../../../../lib/backends/backend.loader.js';
import { redis, redisQuorum } from '../../../../lib/backends/redis/index.js';
import { toRedisAddress, usesRedisDatabase } from '../../../../lib/core/backend/redis-address.js';
import { toRedisScheme } from '../../../../lib/core/backend/valkey-scheme.js';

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
    expect(usesRedisDatabase(backend, toRedisAddress({ host: 'b', db: 2 }))).toBe(true);
    expect(usesRedisDatabase(backend, toRedisAddress({ host: 'b', db: 0 }))).toBe(false);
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
