import { setTimeout as pause } from 'node:timers/promises';
import { askUntil } from '../support/timing/ask-until.js';
import { connected } from '../support/clients/connected.js';
import { lost } from '../support/lost.js';
import { withSchedulerDelay } from '../support/timing/scheduler-delay.js';
import { type Engine, SqlStage } from '../support/stages/sql.stage.js';
import { RedisStage } from '../support/stages/redis.stage.js';
import { ZookeeperStage } from '../support/stages/zookeeper.stage.js';

const LEASE_MS = 900;
/** Bound on one call to a store. */
const CALL_MS = 2_000;

/** What the spec asks of a store, each in its own words. */
interface SilentStore {
  readonly stage: RedisStage | SqlStage | ZookeeperStage;
  /** Settles when the store knows of one who waits for the key. */
  untilAwaited(key: string): Promise<void>;
  /** How it names a call that was not answered: one that found no free connection was certainly not applied. */
  readonly unanswered: object;
  /** How it says that it could not give back what it has lost by now. */
  readonly unreturned: object;
  /** What is left of locks that nobody can still believe in. */
  residue(): Promise<number>;
}

const STORES = {
  async redis(): Promise<SilentStore> {
    const stage = await RedisStage.start();
    const residue = async () => (await stage.leftovers()).length;
    const unanswered = { code: 'LOCK_BACKEND', outcome: 'unknown' };
    return { stage, untilAwaited: (key) => stage.untilQueued(key, 1), unanswered, unreturned: unanswered, residue };
  },
  postgres: () => ofServer('postgres'),
  mariadb: () => ofServer('mariadb'),
  async zookeeper(): Promise<SilentStore> {
    // Relied on for two thirds of it.
    const stage = await ZookeeperStage.start((LEASE_MS * 3) / 2);
    return {
      stage,
      untilAwaited: (key) => stage.untilQueued(key, 2),
      unanswered: { code: 'LOCK_BACKEND' },
      // It goes with the session.
      unreturned: { released: false },
      residue: async () => (await stage.lockNodes()).length,
    };
  },
};

async function ofServer(engine: Engine): Promise<SilentStore> {
  const stage = await SqlStage.start(engine);
  // What was given up may still be applied when the hole opens, and ends with its lease.
  const residue = () => stage.count(`expires_at > ${String(Date.now())}`);
  const unanswered = { code: 'LOCK_BACKEND' };
  return { stage, untilAwaited: (key) => stage.untilAwaited(key), unanswered, unreturned: unanswered, residue };
}

/** F21, F42: nothing arrives any more, and nobody is told. */
describe.each(['redis', 'postgres', 'mariadb', 'zookeeper'] as const)('%s: silence', (name) => {
  let store: SilentStore;
  let stage: SilentStore['stage'];

  beforeAll(async () => {
    store = await STORES[name]();
    stage = store.stage;
  }, 120_000);
  afterAll(() => stage.stop());

  /** How long it took to settle, in ms, and as what. */
  async function timed(work: () => Promise<unknown>): Promise<{ tookMs: number; outcome: unknown }> {
    const since = performance.now();
    const outcome = await work().catch((error: unknown) => error);
    return { tookMs: performance.now() - since, outcome };
  }

  const DIRECTIONS = ['both', 'toServer', 'toClient'] as const;
  it('black holes to either side and to both: everything ends within its bound, and all is well after it', async () => {
    // Most of it is waiting.
    await Promise.all(DIRECTIONS.map(fallSilent));
    // What is still on its way would come now.
    await pause(LEASE_MS);
    await askUntil('nothing is left', async () => (await store.residue()) === 0, LEASE_MS);
  });

  async function fallSilent(direction: (typeof DIRECTIONS)[number]): Promise<void> {
    const proxy = await stage.proxy();
    const locker = await connected(stage.locker(proxy.url));
    const keyOf = (name: string) => `${name}-${direction}`;
    const options = { lease: LEASE_MS, wait: 1_000 };
    // It connects first: on a busy machine that can hold up the renewals of the short leases.
    const other = await (await connected(stage.locker())).acquire(keyOf('taken'), { ...options, lease: 10_000 });
    const [held, given] = await Promise.all([
      locker.acquire(keyOf('held'), options),
      locker.acquire(keyOf('given'), options),
    ]);
    const waiting = timed(() => locker.acquire(keyOf('taken'), options));
    await store.untilAwaited(keyOf('taken'));
    const { result, delayMs } = await withSchedulerDelay(async () => {
      proxy.blackhole(direction);
      return Promise.all([
        timed(() => lost(held)),
        timed(() => locker.tryAcquire(keyOf('tried'))),
        timed(() => locker.acquire(keyOf('waited'), options)),
        waiting,
        timed(() => given.release()),
      ]);
    });
    const [told, tried, waited, queued, released] = result;
    const slackMs = 50 + 5 * delayMs;
    expect(told.outcome).toMatchObject({ code: 'LOCK_LOST', reason: 'expired' });
    expect(told.tookMs).toBeLessThan(LEASE_MS + delayMs);
    for (const { outcome, tookMs } of [tried, waited]) {
      expect(outcome).toMatchObject(store.unanswered);
      expect(tookMs).toBeLessThan(CALL_MS + slackMs);
    }
    expect(queued.outcome).toMatchObject({ code: expect.stringMatching(/LOCK_(TIMEOUT|BACKEND)/) });
    expect(queued.tookMs).toBeLessThan(CALL_MS + options.wait + slackMs);
    expect(released.outcome).toMatchObject(store.unreturned);
    expect(released.tookMs).toBeLessThan(CALL_MS + slackMs);

    await proxy.heal();
    const again = await locker.acquire(keyOf('held'), { lease: LEASE_MS, wait: 10_000 });
    expect(again.token).toBeGreaterThan(held.token);
    await again.release();
    await other.release();
  }
});
