import { MAX_WAITER_TTL_MS } from '../../../lib/backends/redis/lua/lock.script.js';
import type { RedisLockOptions } from '../../../lib/backends/redis/index.js';
import { RedisFixture } from '../../support/fixtures/redis.fixture.js';

const HOUR_MS = 3_600_000;
const WAITERS_KEY = 'nestjs-locked:waiters{lock:order}';
const OPTIONS = { lease: 3_000, wait: 5_000 };

/** Simulates the clock change by moving a stored expiry time one hour into the future. */
describe('redis: the server clock is set back', () => {
  let fixture: RedisFixture;

  beforeEach(async () => {
    fixture = await RedisFixture.start();
  }, 120_000);

  afterEach(() => fixture.stop());

  const getServerTimeMs = async (): Promise<number> => Number((await fixture.admin.time())[0]) * 1_000;

  it.each<Partial<RedisLockOptions>>([{ compat: 'redlock' }, { foreignRetry: '1s' }])(
    'during a gap for polling clients: grants the key, and opens a new gap, %j',
    async (mode) => {
      const locker = fixture.locker({ ...mode, url: fixture.server.url });
      await locker.using('order', OPTIONS, () => undefined);
      await fixture.admin.hset(WAITERS_KEY, '', (await getServerTimeMs()) + HOUR_MS);
      await fixture.admin.pexpire(WAITERS_KEY, HOUR_MS);
      const lease = await locker.acquire('order', { ...OPTIONS, wait: 0 });
      await lease.release();
      expect(Number(await fixture.admin.hget(WAITERS_KEY, '')) - (await getServerTimeMs())).toBeLessThan(HOUR_MS / 2);
      await expect(locker.acquire('order', { ...OPTIONS, wait: 0 })).rejects.toMatchObject({ code: 'LOCK_BUSY' });
    },
  );

  it('while a dead process is first in the queue: waits no longer than the maximum waiter TTL', async () => {
    const holder = await fixture.locker().acquire('order', OPTIONS);
    const waiting = fixture.locker().acquire('order', { ...OPTIONS, wait: 2 * MAX_WAITER_TTL_MS });
    await fixture.untilQueued('order', 1);
    await fixture.admin.hset(
      WAITERS_KEY,
      'dead',
      `${String((await getServerTimeMs()) + HOUR_MS)}.64.nestjs-locked:wake:gone`,
    );
    await fixture.admin.zadd('nestjs-locked:queue{lock:order}', 1, 'dead');
    await holder.release();
    expect(await fixture.admin.get('lock:order')).toMatch(/\.dead$/);
    const remainingMs = await fixture.admin.pttl('lock:order');
    expect(remainingMs).toBeGreaterThan(0);
    expect(remainingMs).toBeLessThanOrEqual(MAX_WAITER_TTL_MS);
    await fixture.admin.pexpire('lock:order', 1);
    const next = await waiting;
    expect(await next.release()).toEqual({ released: true });
  });
});
