import { randomUUID } from 'node:crypto';
import { redis } from '../../../../lib/backends/redis/index.js';
import { type Hold, isBusy } from '../../../../lib/core/contract/backend.js';
import { RedisFixture } from '../../../support/fixtures/redis.fixture.js';

describe('redis: joining a shared hold', () => {
  let fixture: RedisFixture;

  beforeAll(async () => {
    fixture = await RedisFixture.start();
  }, 120_000);
  afterAll(() => fixture.stop());

  it('admits no new reader after the server has lost the hold, because a writer may have the key by now', async () => {
    const backend = redis({ url: fixture.server.url });
    const request = { key: 'catalog', leaseMs: 10_000, turns: 1, mayWait: false, signal: new AbortController().signal };
    const acquire = async (mode: 'shared' | 'exclusive'): Promise<Hold> => {
      const result = await backend.acquire({ ...request, mode, owner: randomUUID() });
      if (isBusy(result)) throw new Error('The key is busy');
      return result;
    };
    const reader = await acquire('shared');
    expect(await reader.admits!()).toBe(true);
    await fixture.admin.flushall();
    expect(await reader.admits!()).toBe(false);
    const writer = await acquire('exclusive');
    expect(await reader.admits!()).toBe(false);
    await writer.release({ used: 1 });
    await backend.close!();
  });
});
