import { randomUUID } from 'node:crypto';
import { redis } from '../../../../lib/backends/redis/index.js';
import { type Hold, isBusy } from '../../../../lib/core/contract/backend.js';
import { RedisStage } from '../../../support/stages/redis.stage.js';

describe('redis: who may join those who read', () => {
  let stage: RedisStage;

  beforeAll(async () => {
    stage = await RedisStage.start();
  }, 120_000);
  afterAll(() => stage.stop());

  it('nobody, when the server has forgotten them: another process may have the key alone by now', async () => {
    const backend = redis({ url: stage.server.url });
    const wish = { key: 'catalog', leaseMs: 10_000, turns: 1, mayWait: false, signal: new AbortController().signal };
    const take = async (mode: 'shared' | 'exclusive'): Promise<Hold> => {
      const answer = await backend.acquire({ ...wish, mode, owner: randomUUID() });
      if (isBusy(answer)) throw new Error('it is taken');
      return answer;
    };
    const reader = await take('shared');
    expect(await reader.admits!()).toBe(true);
    await stage.admin.flushall();
    expect(await reader.admits!()).toBe(false);
    const writer = await take('exclusive');
    expect(await reader.admits!()).toBe(false);
    await writer.release({ used: 1 });
    await backend.close!();
  });
});
