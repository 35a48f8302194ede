import { randomUUID } from 'node:crypto';
import { withSchedulerDelay } from '../../support/timing/scheduler-delay.js';
import { TICK_MS } from '../../support/servers/zookeeper-definition.js';
import { ZookeeperFixture } from '../../support/fixtures/zookeeper.fixture.js';

const SESSION_MS = 1_500;
const EXCLUSIVE = { lease: 10_000, wait: 30_000 };
const SHARED = { ...EXCLUSIVE, mode: 'shared' } as const;
const PERMIT = { ...EXCLUSIVE, permits: 2 } as const;

describe('zookeeper: shared locks across processes', () => {
  let fixture: ZookeeperFixture;
  let longSessionUrl: string;
  let key: string;

  beforeAll(async () => {
    fixture = await ZookeeperFixture.start(SESSION_MS);
    // For the processes that survive. A short stall of the machine must not expire their sessions.
    longSessionUrl = `${fixture.server.url}?session=30s`;
  }, 120_000);
  beforeEach(() => {
    key = randomUUID();
  });
  afterAll(() => fixture.stop());

  it.each([
    ['a reader', 'a writer', SHARED, EXCLUSIVE],
    ['the holder of one of two permits', 'the next waiter', PERMIT, PERMIT],
  ])(
    'F01: %s is killed: %s is granted the key when that session expires',
    async (_victim, _next, holderOptions, waiterOptions) => {
      const victim = await fixture.contender();
      const [other, next] = [await fixture.contender(longSessionUrl), await fixture.contender(longSessionUrl)];
      await victim.acquire(key, holderOptions);
      const [node] = await fixture.queue(key);
      await other.acquire(key, holderOptions);
      const waiting = next.acquire(key, waiterOptions);
      await fixture.untilQueued(key, 3);
      const { result: tookMs, delayMs } = await withSchedulerDelay(async () => {
        const since = performance.now();
        await victim.kill();
        // With permits, the other holder keeps its permit.
        if (waiterOptions === EXCLUSIVE) await other.release();
        await waiting;
        return performance.now() - since;
      });
      expect(await fixture.queue(key)).not.toContain(node);
      expect(tookMs).toBeLessThan(SESSION_MS + 2 * TICK_MS + 250 + 5 * delayMs);
      expect(await fixture.queue(key)).toHaveLength(waiterOptions === EXCLUSIVE ? 1 : 2);
      await next.release();
    },
    60_000,
  );
});
