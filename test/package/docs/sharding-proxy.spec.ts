// Runs the example for twemproxy of the Redis page, on a real twemproxy.
import type { DynamicModule } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { LockService } from 'nestjs-locked';
import { Locker } from 'nestjs-locked/core';
import { redis } from 'nestjs-locked/redis';
import { captureWarnings } from '../../support/capture-warnings.js';
import { readCodeBlocks } from '../../support/manual.js';
import { type RedisServer, startRedis } from '../../support/servers/redis-server.js';
import { Twemproxy } from '../../support/servers/twemproxy.js';
import { importCode, replacePassage } from './import-example.js';

const warnings = captureWarnings();
let shards: RedisServer[];
let proxy: Twemproxy;

beforeAll(async () => {
  shards = await Promise.all([startRedis(), startRedis()]);
  proxy = await Twemproxy.start(shards);
}, 120_000);
afterAll(() => Promise.all([proxy, ...shards].map((server) => server.stop())));

it('starts with a warning once the risk is accepted, and gives no key of a burst a second holder', async () => {
  const [example = ''] = await readCodeBlocks('docs/backends/redis.md', 'Sharding proxies');
  const code = replacePassage(example, 'redis://twemproxy:22121', proxy.url);
  const { lockModule } = await importCode<{ lockModule: DynamicModule }>(`
    import { LockModule } from 'nestjs-locked';
    ${replacePassage(code, 'LockModule.', 'export const lockModule = LockModule.')}`);
  const app = await (await Test.createTestingModule({ imports: [lockModule] }).compile()).init();
  const locks = app.get(LockService);
  const keys = Array.from({ length: 20 }, (_, i) => `order:${String(i)}`);
  const leases = await Promise.all(keys.map((key) => locks.acquire(key)));
  // One at a time, each request goes to the shard of its own key.
  const other = new Locker(redis({ url: proxy.url, connection: { enableReadyCheck: false, disableClientInfo: true } }));
  const secondHolders: string[] = [];
  for (const key of keys) if (await other.tryAcquire(key)) secondHolders.push(key);
  await other.close({ drain: 0 });
  await Promise.all(leases.map((lease) => lease.release()));
  await app.close();
  expect(secondHolders).toEqual([]);
  expect(warnings).toEqual([expect.stringContaining('behind a sharding proxy')]);
});
