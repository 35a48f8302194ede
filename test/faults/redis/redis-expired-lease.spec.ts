import { setTimeout as pause } from 'node:timers/promises';
import type { Lease } from '../../../lib/core/index.js';
import { retryOnStall, TimingFailure } from '../../support/timing/retry-on-stall.js';
import { RedisStage } from '../../support/stages/redis.stage.js';

const LEASE_MS = 600;
const OPTIONS = { lease: LEASE_MS, wait: 20_000 };

/** What was held is gone, and nobody has handed it over: whoever looks first finds out whose turn it is. */
describe('redis: a lease ends by itself while others wait', () => {
  let stage: RedisStage;

  beforeEach(async () => {
    stage = await RedisStage.start();
  }, 120_000);
  afterEach(() => stage.stop());

  it('who is next behind a dead process has the key once, and leaves nothing in the queue', async () => {
    await stage.locker().acquire('k', OPTIONS);
    await stage.admin.zadd('nestjs-locked:queue{lock:k}', 1, 'dead');
    await stage.admin.hset(
      'nestjs-locked:waiters{lock:k}',
      'dead',
      `${Date.now() + 60_000}.1.nestjs-locked:wake:x:counted`,
    );
    const next = stage.locker().acquire('k', OPTIONS);
    await stage.untilQueued('k', 2);
    await stage.admin.del('lock:k');
    const lease = await next;
    await pause(LEASE_MS);
    expect([lease.state, await stage.queued('k')]).toEqual(['held', 0]);
    await lease.release();
    expect(await stage.locker().tryAcquire('k')).toBeDefined();
  });

  it('those who share it have it once each, and keep it', async () => {
    let round = 0;
    await retryOnStall(async () => {
      const key = `k${round++}`;
      const result = await shareAfterTheEnd(key);
      if (result.states.some((state) => state !== 'held')) {
        throw new TimingFailure('A reader could not renew its lease', { pauseMs: LEASE_MS / 6 });
      }
      expect(result.places).toBe(3);
      expect(await stage.locker().tryAcquire(key)).toBeDefined();
    });
  });

  /** Three readers wait for a key whose lease ends, and have it for longer than a lease. */
  async function shareAfterTheEnd(key: string): Promise<{ states: string[]; places: number | undefined }> {
    await stage.locker().acquire(key, OPTIONS);
    const readers: Promise<Lease>[] = [];
    while (readers.length < 3) {
      readers.push(stage.locker().acquire(key, { ...OPTIONS, mode: 'shared' }));
      await stage.untilQueued(key, readers.length);
    }
    await stage.untilHeard(key);
    await stage.admin.del(`lock:${key}`);
    await haveTheLastOneLook(key);
    const leases = await Promise.all(readers);
    await pause(1.5 * LEASE_MS);
    const states = leases.map(({ state }) => state);
    const places = (await stage.admin.hget(`nestjs-locked:waiters{lock:${key}}`, '+'))?.match(/;/g)?.length;
    await Promise.all(leases.map((lease) => lease.release()));
    return { states, places };
  }

  async function haveTheLastOneLook(key: string): Promise<void> {
    const [last = ''] = await stage.admin.zrange(`nestjs-locked:queue{lock:${key}}`, -1, -1);
    const address = (await stage.admin.hget(`nestjs-locked:waiters{lock:${key}}`, last))?.replace(/^\d+\.\d+\./, '');
    expect(await stage.admin.publish(address ?? '', `look 0 ${last}`)).toBe(1);
  }
});
