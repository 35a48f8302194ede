import { randomUUID } from 'node:crypto';
import { pollUntil } from '../../support/timing/poll-until.js';
import { EnsembleFixture } from '../../support/fixtures/zookeeper-ensemble.fixture.js';
import { firstInQuickRun } from '../../support/rounds.js';

const SESSION_MS = 3_000;
/** For the clients that continue on the majority side. Their sessions must outlast a leader election. */
const LONG_SESSION_MS = 60_000;

/** F45: a server is still reachable for clients, but cannot reach the other servers. */
describe('zookeeper: a minority partition', () => {
  let fixture: EnsembleFixture;

  beforeAll(async () => {
    fixture = await EnsembleFixture.start(SESSION_MS, { partitionable: true });
  }, 120_000);
  afterEach(() => fixture.restore(), 60_000);
  afterAll(() => fixture.stop());

  it.each(firstInQuickRun(['leader', 'follower'] as const))(
    'the %s is isolated: a client of only that server loses its lease before the next grant, and a client of all servers keeps its lease',
    async (role) => {
      const key = randomUUID();
      const isolated = await fixture.ensemble[role]();
      const others = fixture.ensemble.servers.filter((server) => server !== isolated);
      const minorityClient = fixture.locker({ servers: [isolated] });
      const majorityClient = fixture.locker({ servers: others, sessionMs: LONG_SESSION_MS });
      const allServersClient = fixture.locker({ sessionMs: LONG_SESSION_MS });
      const [lease, kept] = await Promise.all([minorityClient.acquire(key), allServersClient.acquire(`${key}-kept`)]);
      const lostAt = new Promise<number>((resolve) => {
        lease.signal.addEventListener('abort', () => resolve(performance.now()));
      });
      const granted = majorityClient.acquire(key, { wait: '60s' });
      await pollUntil('the waiter is queued', async () => (await fixture.queueLength(key)) === 2);
      fixture.ensemble.isolate(isolated);
      const next = await granted;
      const grantedAt = performance.now();

      expect(await lostAt).toBeLessThan(grantedAt);
      expect(lease.signal.reason).toMatchObject({ code: 'LOCK_LOST' });
      expect(next.token).toBeGreaterThan(lease.token);
      await expect(minorityClient.tryAcquire(`${key}-minority`)).rejects.toMatchObject({ code: 'LOCK_BACKEND' });
      expect(kept.signal.reason).toBeUndefined();
      expect(await kept.release()).toEqual({ released: true });
      expect(await next.release()).toEqual({ released: true });
    },
    90_000,
  );
});
