import { setTimeout as pause } from 'node:timers/promises';
import { pollUntil } from '../support/timing/poll-until.js';
import { ensureConnected } from '../support/clients/ensure-connected.js';
import { untilLost } from '../support/until-lost.js';
import { withSchedulerDelay } from '../support/timing/scheduler-delay.js';
import { type Engine, SqlFixture } from '../support/fixtures/sql.fixture.js';
import { RedisFixture } from '../support/fixtures/redis.fixture.js';
import { ZookeeperFixture } from '../support/fixtures/zookeeper.fixture.js';
import { halfInQuickRun } from '../support/rounds.js';

const LEASE_MS = 900;
/** The timeout of one backend call. */
const CALL_TIMEOUT_MS = 2_000;

/** The backend-specific functions and expectations of this spec. */
interface TestBackend {
  readonly fixture: RedisFixture | SqlFixture | ZookeeperFixture;
  /** Resolves when the backend has recorded a waiter for the key. */
  untilHasWaiter(key: string): Promise<void>;
  /**
   * The expected error of a call that gets no reply. The outcome is not always `unknown`: a call that found no free
   * connection was certainly not applied.
   */
  readonly noReplyError: object;
  /** The expected outcome of a release that gets no reply, by which time the lease is lost. */
  readonly releaseOutcome: object;
  /** Counts the holds and queue entries that remain in the backend. */
  residue(): Promise<number>;
}

const BACKENDS = {
  async redis(): Promise<TestBackend> {
    const fixture = await RedisFixture.start();
    const residue = async () => (await fixture.leftoverKeys()).length;
    const noReplyError = { code: 'LOCK_BACKEND', outcome: 'unknown' };
    return {
      fixture,
      untilHasWaiter: (key) => fixture.untilQueued(key, 1),
      noReplyError,
      releaseOutcome: noReplyError,
      residue,
    };
  },
  postgres: () => startSqlBackend('postgres'),
  mariadb: () => startSqlBackend('mariadb'),
  async zookeeper(): Promise<TestBackend> {
    // The client relies on a session for two thirds of its timeout.
    const fixture = await ZookeeperFixture.start((LEASE_MS * 3) / 2);
    return {
      fixture,
      untilHasWaiter: (key) => fixture.untilQueued(key, 2),
      noReplyError: { code: 'LOCK_BACKEND' },
      // The lock ends with the session.
      releaseOutcome: { released: false },
      residue: async () => (await fixture.lockNodes()).length,
    };
  },
};

async function startSqlBackend(engine: Engine): Promise<TestBackend> {
  const fixture = await SqlFixture.start(engine);
  // A request that timed out may still be applied when the network recovers. Its hold then expires with the lease.
  const residue = () => fixture.count(`expires_at > ${String(Date.now())}`);
  const noReplyError = { code: 'LOCK_BACKEND' };
  return {
    fixture,
    untilHasWaiter: (key) => fixture.untilHasWaiter(key),
    noReplyError,
    releaseOutcome: noReplyError,
    residue,
  };
}

const TESTED_BACKENDS = halfInQuickRun(0, ['redis', 'postgres', 'mariadb', 'zookeeper'] as const);

/** F21, F42: the network delivers nothing, but no connection is closed. */
describe.each(TESTED_BACKENDS)('%s: unresponsive backend', (name) => {
  let backend: TestBackend;
  let fixture: TestBackend['fixture'];

  beforeAll(async () => {
    backend = await BACKENDS[name]();
    fixture = backend.fixture;
  }, 120_000);
  afterAll(() => fixture.stop());

  /** Returns the duration of `work`, and its result or error. */
  async function timed(work: () => Promise<unknown>): Promise<{ elapsedMs: number; outcome: unknown }> {
    const startedAt = performance.now();
    const outcome = await work().catch((error: unknown) => error);
    return { elapsedMs: performance.now() - startedAt, outcome };
  }

  const DIRECTIONS = ['both', 'toServer', 'toClient'] as const;
  it('ends every call within its timeout when traffic is blocked in either or both directions, then recovers', async () => {
    // The cases run concurrently because they mostly wait.
    await Promise.all(DIRECTIONS.map(testBlockedTraffic));
    // Give requests that are still in flight time to arrive.
    await pause(LEASE_MS);
    await pollUntil('the backend is clean', async () => (await backend.residue()) === 0, LEASE_MS);
  });

  async function testBlockedTraffic(direction: (typeof DIRECTIONS)[number]): Promise<void> {
    const proxy = await fixture.proxy();
    const locker = await ensureConnected(fixture.locker(proxy.url));
    const toKey = (name: string) => `${name}-${direction}`;
    const options = { lease: LEASE_MS, wait: 1_000 };
    // Connect the second locker first. On a busy machine, connecting could delay the renewals of the short leases.
    const other = await (
      await ensureConnected(fixture.locker())
    ).acquire(toKey('taken'), { ...options, lease: 10_000 });
    const [held, toRelease] = await Promise.all([
      locker.acquire(toKey('held'), options),
      locker.acquire(toKey('given'), options),
    ]);
    const waiting = timed(() => locker.acquire(toKey('taken'), options));
    await backend.untilHasWaiter(toKey('taken'));
    const { result, delayMs } = await withSchedulerDelay(async () => {
      proxy.blackhole(direction);
      return Promise.all([
        timed(() => untilLost(held)),
        timed(() => locker.tryAcquire(toKey('tried'))),
        timed(() => locker.acquire(toKey('waited'), options)),
        waiting,
        timed(() => toRelease.release()),
      ]);
    });
    const [loss, tried, waited, queued, released] = result;
    const slackMs = 50 + 5 * delayMs;
    expect(loss.outcome).toMatchObject({ code: 'LOCK_LOST', reason: 'expired' });
    expect(loss.elapsedMs).toBeLessThan(LEASE_MS + delayMs);
    for (const { outcome, elapsedMs } of [tried, waited]) {
      expect(outcome).toMatchObject(backend.noReplyError);
      expect(elapsedMs).toBeLessThan(CALL_TIMEOUT_MS + slackMs);
    }
    expect(queued.outcome).toMatchObject({ code: expect.stringMatching(/LOCK_(TIMEOUT|BACKEND)/) });
    expect(queued.elapsedMs).toBeLessThan(CALL_TIMEOUT_MS + options.wait + slackMs);
    expect(released.outcome).toMatchObject(backend.releaseOutcome);
    expect(released.elapsedMs).toBeLessThan(CALL_TIMEOUT_MS + slackMs);

    await proxy.heal();
    const reacquired = await locker.acquire(toKey('held'), { lease: LEASE_MS, wait: 10_000 });
    expect(reacquired.token).toBeGreaterThan(held.token);
    await reacquired.release();
    await other.release();
  }
});
