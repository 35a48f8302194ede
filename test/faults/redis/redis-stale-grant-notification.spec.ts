import type { Contender } from '../../support/processes/contender.js';
import { RedisStage } from '../../support/stages/redis.stage.js';
import { retryOnStall, TimingFailure } from '../../support/timing/retry-on-stall.js';
import { boundOfRounds, rounds } from '../../support/rounds.js';

const ROUNDS = rounds('stalePushes');
/** Those who wait keep their places as long as a lease, also on a machine that stands still for a moment. */
const OPTIONS = { lease: 600, wait: 10_000 };

/** A grant that lay in the socket of a stopped process is not worth the moment it is read. */
describe('redis: SIGSTOP of a waiter to whom the key is then granted', () => {
  let stage: RedisStage;
  let contenders: [Contender, Contender, Contender];

  beforeAll(async () => {
    stage = await RedisStage.start();
    contenders = await Promise.all([stage.contender(), stage.contender(), stage.contender()]);
  }, 120_000);

  afterAll(() => stage.stop());

  it(
    `never runs on it once it has gone on to the next, ${String(ROUNDS)} times`,
    async () => {
      const round = async (): Promise<void> => {
        const [holder, head, next] = contenders;
        await holder.acquire('order', { ...OPTIONS, lease: 5_000 });
        const awaited = head.acquire('order', OPTIONS);
        await stage.untilQueued('order', 1);
        const following = next.acquire('order', { ...OPTIONS, lease: 2_000 });
        await stage.untilQueued('order', 2);
        head.signal('SIGSTOP');
        await holder.release();
        const stale = await stage.tokenOf('order');
        const followed = await following;
        head.signal('SIGCONT');
        // It has read what lay in its socket when it asks for the key again, or believes to have it.
        const first = await Promise.race([awaited, stage.untilQueued('order', 1)]);
        const releasedAt = process.hrtime.bigint();
        await next.release();
        const served = await awaited;
        await head.release();

        expect(first).toBeUndefined();
        expect(BigInt(served.token)).toBeGreaterThan(BigInt(followed.token));
        expect(BigInt(served.at)).toBeGreaterThan(releasedAt);
        if (BigInt(followed.token) === stale) {
          throw new TimingFailure('The first queue entry expired before the release', { delayMs: OPTIONS.lease / 2 });
        }
        expect(BigInt(followed.token)).toBeGreaterThan(stale);
      };
      for (let i = 0; i < ROUNDS; i++) await retryOnStall(round);
    },
    boundOfRounds(120_000),
  );
});
