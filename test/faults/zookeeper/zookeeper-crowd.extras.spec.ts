import { isLockError } from '../../../lib/core/contract/errors.js';
import { collectGarbage } from '../../support/collect-garbage.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { ZookeeperFixture } from '../../support/fixtures/zookeeper.fixture.js';
import { timeoutForRounds, rounds } from '../../support/rounds.js';

const SESSION_MS = 6_000;
const KEYS = Array.from({ length: rounds('crowdedKeys') }, (_, n) => `order-${String(n)}`);
const PROCESSES = 3;
const CALLERS = { aborted: 50, served: 25, killed: 25 };
const OPTIONS = { lease: 10_000, wait: 120_000 };

/** Returns the heap size after a garbage collection. */
function heapUsed(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

/** Half of the waiters give up, and half of the rest are killed. */
describe(`F60: zookeeper: 100 waiters on each of ${KEYS.length} keys`, () => {
  let fixture: ZookeeperFixture;

  beforeAll(async () => {
    fixture = await ZookeeperFixture.start(SESSION_MS);
  }, 120_000);
  afterAll(() => fixture.stop());

  async function runWaiters(): Promise<{ served: number; aborted: number; watches: number }> {
    const [holder, survivor] = [fixture.locker(), fixture.locker()];
    const held = await Promise.all(KEYS.map((key) => holder.acquire(key, OPTIONS)));
    const victim = await fixture.contender();
    await Promise.all(KEYS.map((key) => victim.startLocalWaiters(key, CALLERS.killed, OPTIONS)));
    // The victim must queue first. Otherwise the survivor finishes before the victim's znodes expire with its session.
    for (const key of KEYS) await fixture.untilQueued(key, 2);
    let [served, aborted] = [0, 0];
    const waiting = KEYS.flatMap((key) => {
      const controller = new AbortController();
      const startWaiters = (size: number, signal?: AbortSignal) =>
        Array.from({ length: size }, () =>
          survivor.using(key, { ...OPTIONS, ...(signal && { signal }) }, () => Promise.resolve(served++)),
        );
      return [
        { controller, all: [...startWaiters(CALLERS.aborted, controller.signal), ...startWaiters(CALLERS.served)] },
      ];
    });
    const all = waiting.flatMap((group) =>
      group.all.map((call) =>
        call.catch((error: unknown) => {
          if (!isLockError(error) || error.code !== 'LOCK_ABORTED') throw error;
          aborted++;
        }),
      ),
    );
    await pollUntil(
      'all processes are queued',
      async () => (await fixture.lockNodes()).length === PROCESSES * KEYS.length,
    );
    const watches = await fixture.watches();
    for (const { controller } of waiting) controller.abort();
    await victim.kill();
    await Promise.all(held.map((lease) => lease.release()));
    await Promise.all(all);
    return { served, aborted, watches };
  }

  it(
    'serves the remaining waiters, sets watches per key instead of per waiter, and leaks nothing',
    async () => {
      await runWaiters();
      const before = heapUsed();
      const { served, aborted, watches } = await runWaiters();
      expect(served).toBe(KEYS.length * CALLERS.served);
      expect(aborted).toBe(KEYS.length * CALLERS.aborted);
      expect(watches).toBeLessThanOrEqual(PROCESSES * KEYS.length + PROCESSES);
      expect(await fixture.lockNodes()).toEqual([]);
      await pollUntil('the memory is freed', () => Promise.resolve(heapUsed() < 1.1 * before));
    },
    timeoutForRounds(180_000),
  );
});
