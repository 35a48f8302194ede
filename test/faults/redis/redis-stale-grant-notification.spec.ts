import type { Contender } from '../../support/processes/contender.js';
import { RedisFixture } from '../../support/fixtures/redis.fixture.js';
import { now, periodSince } from '../../support/timing/period.js';
import { retryOnStall, TimingFailure } from '../../support/timing/retry-on-stall.js';
import { timeoutForRounds, rounds } from '../../support/rounds.js';

const ROUNDS = rounds('stalePushes');
/** Waiters keep their queue entries for one lease, which must outlast a short stall of the machine. */
const OPTIONS = { lease: 600, wait: 10_000 };

/** A grant notification that waited in the socket of a paused process may have expired by the time it is read. */
describe('redis: SIGSTOP of a waiter that is then granted the key', () => {
  let fixture: RedisFixture;
  let contenders: [Contender, Contender, Contender];

  beforeAll(async () => {
    fixture = await RedisFixture.start();
    contenders = await Promise.all([fixture.contender(), fixture.contender(), fixture.contender()]);
  }, 120_000);

  afterAll(() => fixture.stop());

  it(
    `never uses the grant after the key has passed to the next waiter, ${String(ROUNDS)} times`,
    async () => {
      const round = async (): Promise<void> => {
        const [holder, head, next] = contenders;
        await holder.acquire('order', { ...OPTIONS, lease: 5_000 });
        const queuedAt = now();
        const headWaiting = head.acquire('order', OPTIONS);
        await fixture.untilQueued('order', 1);
        const nextWaiting = next.acquire('order', { ...OPTIONS, lease: 2_000 });
        await fixture.untilQueued('order', 2);
        head.signal('SIGSTOP');
        await holder.release();
        const staleToken = await fixture.getToken('order');
        const untilRead = periodSince(queuedAt);
        const nextGrant = await nextWaiting;
        head.signal('SIGCONT');
        // The process has read the stale notification once it queues again, or wrongly reports a grant.
        const first = await Promise.race([headWaiting, fixture.untilQueued('order', 1)]);
        const releasedAt = process.hrtime.bigint();
        await next.release();
        const served = await headWaiting;
        await head.release();

        expect(first).toBeUndefined();
        expect(BigInt(served.token)).toBeGreaterThan(BigInt(nextGrant.token));
        expect(BigInt(served.at)).toBeGreaterThan(releasedAt);
        if (BigInt(nextGrant.token) === staleToken) {
          throw new TimingFailure('The first queue entry expired before the release', {
            delayMs: OPTIONS.lease / 2,
            during: [untilRead],
          });
        }
        expect(BigInt(nextGrant.token)).toBeGreaterThan(staleToken);
      };
      for (let i = 0; i < ROUNDS; i++) await retryOnStall(round);
    },
    timeoutForRounds(120_000),
  );
});
