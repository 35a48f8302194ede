import { setTimeout as sleep } from 'node:timers/promises';
import { redis } from '../../../../lib/backends/redis/index.js';
import { isBusy, type LockBackend } from '../../../../lib/core/contract/backend.js';
import type { MarkStore } from '../../../../lib/core/contract/marks.js';
import { RedisStage } from '../../../support/stages/redis.stage.js';

const LEASE_MS = 200;
const MARK = 'nestjs-locked:mark{lock:order}';

describe('redis: the mark of a key', () => {
  let stage: RedisStage;
  let backend: LockBackend;
  let marks: MarkStore;

  beforeAll(async () => {
    stage = await RedisStage.start();
    backend = redis({ url: stage.server.url });
    marks = backend.marks!;
  }, 120_000);
  beforeEach(() => stage.admin.flushall());
  afterAll(async () => {
    await backend.close?.();
    await stage.stop();
  });

  it('survives the expiry of the lock', async () => {
    const signal = new AbortController().signal;
    const wish = { key: 'order', leaseMs: LEASE_MS, turns: 1, mode: 'exclusive', mayWait: false, signal } as const;
    expect(isBusy(await backend.acquire({ ...wish, owner: 'dead' }))).toBe(false);
    expect(await marks.replace('order', undefined, 'begun')).toBe(true);
    await sleep(1.5 * LEASE_MS);
    expect(await stage.admin.exists('lock:order')).toBe(0);
    expect(await stage.admin.get(MARK)).toBe('begun');
  });

  it('has an end only if it was put with one', async () => {
    await marks.replace('order', undefined, 'a');
    expect(await stage.admin.pttl(MARK)).toBe(-1);
    await marks.replace('order', 'a', 'b', 60_000);
    expect(await stage.admin.pttl(MARK)).toBeGreaterThan(0);
    await marks.replace('order', 'b', 'c');
    expect(await stage.admin.pttl(MARK)).toBe(-1);
  });

  /** Redis 7.0 waits for all that was written before. Newer servers wait only for what the connection has written. */
  it('is written again by who repeats the call, so that replicas are waited for, and keeps its end', async () => {
    const changes = async (): Promise<number> =>
      Number(/rdb_changes_since_last_save:(\d+)/.exec(await stage.admin.info('persistence'))?.[1]);
    await marks.replace('order', undefined, 'a', 60_000);
    const before = await changes();
    expect(await marks.replace('order', undefined, 'a', 120_000)).toBe(true);
    expect(await changes()).toBeGreaterThan(before);
    const leftMs = await stage.admin.pttl(MARK);
    expect(leftMs).toBeGreaterThan(0);
    expect(leftMs).toBeLessThanOrEqual(60_000);
  });
});
