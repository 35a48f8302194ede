import type { Locker } from '../../../lib/core/index.js';
import { RedisFixture } from '../../support/fixtures/redis.fixture.js';

const WAITERS_KEY = 'nestjs-locked:waiters{lock:order}';
/** The waiters' options. A waiter counts as alive for one lease after its last poll. */
const OPTIONS = { lease: 300, wait: 10_000 };

/** With gaps for polling clients, the `waiters` hash outlives the queue. */
describe('redis: queue entries of a key with gaps for polling clients', () => {
  let fixture: RedisFixture;
  let holder: Locker;
  let lockers: [Locker, Locker];

  beforeEach(async () => {
    fixture = await RedisFixture.start();
    const options = { url: fixture.server.url, foreignRetry: 1_000 };
    holder = fixture.locker(options);
    lockers = [fixture.locker(options), fixture.locker(options)];
  }, 120_000);

  afterEach(() => fixture.stop());

  it('queues a process again after a pause that outlasted its queue entry', async () => {
    const lease = await holder.acquire('order', { lease: 60_000 });
    const waiting = lockers[0].acquire('order', OPTIONS);
    await fixture.untilQueued('order', 1);
    for (const end = performance.now() + 1.5 * OPTIONS.lease; performance.now() < end;);
    expect(await fixture.admin.hexists(WAITERS_KEY, '')).toBe(1);
    await fixture.untilQueued('order', 1);
    await lease.release();
    const next = await waiting;
    expect(next.token).toBeGreaterThan(lease.token);
  });

  it('keeps the order of the queue across a gap', async () => {
    const lease = await holder.acquire('order', { lease: 60_000 });
    const served: string[] = [];
    const [first, second] = lockers;
    // The lease is shorter than the gap, so waiters must poll during the gap to keep their entries.
    const options = { ...OPTIONS, lease: 900 };
    const waiting = [first.using('order', options, () => served.push('first'))];
    await fixture.untilQueued('order', 1);
    waiting.push(second.using('order', options, () => served.push('second')));
    await fixture.untilQueued('order', 2);
    // Backdates the last gap, so that the next one is due.
    await fixture.admin.hset(WAITERS_KEY, '', 0);
    await lease.release();
    expect(Number(await fixture.admin.hget(WAITERS_KEY, ''))).toBeGreaterThan(0);
    await Promise.all(waiting);
    expect(served).toEqual(['first', 'second']);
  });
});
