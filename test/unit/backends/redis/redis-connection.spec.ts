import { jest } from '@jest/globals';
import * as ioredis from 'ioredis';
import { createClientSource, type RedisTarget } from '../../../../lib/backends/redis/client/redis.target.js';

// No client of this spec may connect: some name the default address, where another Redis may be listening.
beforeAll(() => {
  jest.spyOn(ioredis.Redis.prototype, 'connect').mockResolvedValue();
  jest.spyOn(ioredis.Cluster.prototype, 'connect').mockResolvedValue();
});

afterAll(() => jest.restoreAllMocks());

function getOptions(target: RedisTarget, timeoutMs = 2_000): ioredis.RedisOptions {
  return (createClientSource(target, ioredis).create(timeoutMs) as ioredis.Redis).options;
}

const SENTINEL = { sentinels: [{ host: 'a', port: 26379 }], name: 'shop' };

describe('the connections to Sentinels', () => {
  it.each([{ url: 'redis+sentinel://a/shop' }, { connection: SENTINEL }])(
    'time out early enough to ask another Sentinel: %j',
    (target) => {
      expect(getOptions(target).sentinelCommandTimeout).toBe(750);
      expect(getOptions(target, 8_000).sentinelCommandTimeout).toBe(3_000);
    },
  );

  it("keep the user's timeout", () => {
    expect(getOptions({ connection: { ...SENTINEL, sentinelCommandTimeout: 99 } }).sentinelCommandTimeout).toBe(99);
  });

  it('have no failover detector, even if the user asks for it', () => {
    expect(getOptions({ connection: { ...SENTINEL, failoverDetector: true } }).failoverDetector).toBe(false);
  });
});
