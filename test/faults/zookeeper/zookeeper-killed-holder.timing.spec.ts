import { now, periodSince } from '../../support/timing/period.js';
import { retryOnStall, TimingFailure } from '../../support/timing/retry-on-stall.js';
import { randomUUID } from 'node:crypto';
import { TICK_MS } from '../../support/servers/zookeeper-definition.js';
import type { Contender } from '../../support/processes/contender.js';
import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';
import { ZookeeperFixture } from '../../support/fixtures/zookeeper.fixture.js';
import { timeoutForRounds, rounds } from '../../support/rounds.js';

const SESSION_MS = 1_500;
/** A holder relies on its session for two thirds of the timeout after a heartbeat, so it survives a shorter pause. */
const FATAL_PAUSE_MS = SESSION_MS / 3;
const ROUNDS = rounds('killedSessions');
const OPTIONS = { lease: 10_000, wait: 30_000 };

/** F01: the lock of a killed process passes to the next waiter when the session expires. */
describe('zookeeper: kill -9 of the holder', () => {
  let fixture: ZookeeperFixture;

  beforeAll(async () => {
    fixture = await ZookeeperFixture.start(SESSION_MS);
  }, 120_000);
  afterAll(() => fixture.stop());

  async function killHolder(waiters: readonly [Contender, Contender]): Promise<void> {
    const key = randomUUID();
    const holder = await fixture.contender();
    const startedAt = now();
    const held = await holder.acquire(key, OPTIONS);
    const deadlines = [await holder.heldUntil()];
    const first = waiters[0].acquire(key, OPTIONS);
    const isQueuedBeforeGrant = (length: number): Promise<boolean> =>
      Promise.race([fixture.untilQueued(key, length).then(() => true), first.then(() => false)]);
    const isFirstQueued = await isQueuedBeforeGrant(2);
    let isSecondGranted = false;
    const second = waiters[1].acquire(key, OPTIONS).finally(() => (isSecondGranted = true));
    const areBothQueued = isFirstQueued && (await isQueuedBeforeGrant(3));
    deadlines.push(await holder.heldUntil());
    const untilKill = periodSince(startedAt);
    const { result, delayMs } = await withSchedulerDelay(async () => {
      const since = performance.now();
      await holder.kill();
      const next = await first;
      return { next, tookMs: performance.now() - since };
    });

    for (const deadline of deadlines) expect(BigInt(result.next.at)).toBeGreaterThan(deadline);
    expect(BigInt(result.next.token)).toBeGreaterThan(BigInt(held.token));
    expect(isSecondGranted).toBe(false);
    await waiters[0].release();
    expect(BigInt((await second).token)).toBeGreaterThan(BigInt(result.next.token));
    await waiters[1].release();
    expect(await fixture.queue(key)).toEqual([]);
    if (!areBothQueued || deadlines.includes(0n))
      throw new TimingFailure('The holder lost its lock before it was killed', {
        pauseMs: FATAL_PAUSE_MS,
        during: [untilKill],
      });
    // The server rounds the expiry of a session up to its next tick.
    expect(result.tookMs).toBeLessThan(SESSION_MS + 2 * TICK_MS + 250 + 5 * delayMs);
  }

  it(
    `passes to the first waiter after the session ends, and wakes no other, ${String(ROUNDS)} times`,
    async () => {
      // A long session keeps the waiters in the queue if the machine stalls.
      const longSessionUrl = `${fixture.server.url}?session=30s`;
      const waiters = [await fixture.contender(longSessionUrl), await fixture.contender(longSessionUrl)] as const;
      for (let round = 0; round < ROUNDS; round++) await retryOnStall(() => killHolder(waiters));
    },
    timeoutForRounds(120_000),
  );
});
