import { setTimeout as sleep } from 'node:timers/promises';
import { redis } from '../../../../lib/backends/redis/index.js';
import { isBusy, type LockBackend } from '../../../../lib/core/contract/backend.js';
import type { MarkStore } from '../../../../lib/core/contract/marks.js';
import { RedisFixture } from '../../../support/fixtures/redis.fixture.js';

const LEASE_MS = 200;
const MARK = 'nestjs-locked:mark{lock:order}';

describe('redis: the mark of a key', () => {
  let fixture: RedisFixture;
  let backend: LockBackend;
  let marks: MarkStore;

  beforeAll(async () => {
    fixture = await RedisFixture.start();
    backend = redis({ url: fixture.server.url });
    marks = backend.marks!;
  }, 120_000);
  beforeEach(() => fixture.admin.flushall());
  afterAll(async () => {
    await backend.close?.();
    await fixture.stop();
  });

  it('survives the expiry of the lock', async () => {
    const signal = new AbortController().signal;
    const request = { key: 'order', leaseMs: LEASE_MS, turns: 1, mode: 'exclusive', mayWait: false, signal } as const;
    expect(isBusy(await backend.acquire({ ...request, owner: 'dead' }))).toBe(false);
    expect(await marks.replace('order', undefined, 'begun')).toBe(true);
    await sleep(1.5 * LEASE_MS);
    expect(await fixture.admin.exists('lock:order')).toBe(0);
    expect(await fixture.admin.get(MARK)).toBe('begun');
  });

  it('expires only if it was written with a TTL', async () => {
    await marks.replace('order', undefined, 'a');
    expect(await fixture.admin.pttl(MARK)).toBe(-1);
    await marks.replace('order', 'a', 'b', 60_000);
    expect(await fixture.admin.pttl(MARK)).toBeGreaterThan(0);
    await marks.replace('order', 'b', 'c');
    expect(await fixture.admin.pttl(MARK)).toBe(-1);
  });

  /**
   * The write makes WAIT effective. Redis 7.0 waits for all earlier writes, but newer servers wait only for the writes
   * of the same connection.
   */
  it('is written again on a retry, so that the retry waits for replicas, and keeps its TTL', async () => {
    const countWrites = async (): Promise<number> =>
      Number(/rdb_changes_since_last_save:(\d+)/.exec(await fixture.admin.info('persistence'))?.[1]);
    await marks.replace('order', undefined, 'a', 60_000);
    const before = await countWrites();
    expect(await marks.replace('order', undefined, 'a', 120_000)).toBe(true);
    expect(await countWrites()).toBeGreaterThan(before);
    const ttlMs = await fixture.admin.pttl(MARK);
    expect(ttlMs).toBeGreaterThan(0);
    expect(ttlMs).toBeLessThanOrEqual(60_000);
  });
});
