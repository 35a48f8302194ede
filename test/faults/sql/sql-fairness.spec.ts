import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { Locker, type UsingOptions } from '../../../lib/core/index.js';
import { type Engine, SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { now, periodSince } from '../../support/timing/period.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { ensureConnected } from '../../support/clients/ensure-connected.js';
import { latency } from '../../support/proxy/toxics.js';
import { retryOnStall, TimingFailure } from '../../support/timing/retry-on-stall.js';
import { backendFromUrl } from '../../support/clients/backend-from-url.js';
import { firstInQuickRun } from '../../support/rounds.js';

/** The number of waiters that fit into a key's row, in addition to the holder. */
const CAPACITY = { postgres: 270, mariadb: 4 };
/** The entries of a full queue that no locker stands behind. Hundreds of looping lockers would exhaust the machine. */
const PLACEHOLDERS = { postgres: 250, mariadb: 0 };
/** Waits per test. Each begins at another phase of the competing loop. */
const WAITS = 6;

/** Acquires a key in a loop from each locker, for 1 ms at a time. */
class HotKey {
  grants = 0;
  #isStopped = false;
  readonly #loops: Promise<unknown>;

  constructor(key: string, lockers: readonly Locker[]) {
    const loop = async (locker: Locker): Promise<void> => {
      while (!this.#isStopped) await locker.using(key, { wait: '60s' }, () => pause(1, this.grants++));
    };
    this.#loops = Promise.all(lockers.map(loop));
  }

  async untilGrants(count: number): Promise<void> {
    const target = this.grants + count;
    await pollUntil(`${count} more grants`, () => Promise.resolve(this.grants >= target));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#loops;
  }
}

describe.each<Engine>(['postgres', 'mariadb'])('%s: fairness on a hot key', (engine) => {
  let fixture: SqlFixture;
  beforeEach(async () => {
    fixture = await SqlFixture.start(engine);
  }, 120_000);
  afterEach(() => fixture.stop());

  /** Lockers wait independently of each other, as processes do. These share one connection pool. */
  async function withLockers(count: number, test: (lockers: Locker[]) => Promise<void>): Promise<void> {
    const backend = await backendFromUrl(fixture.server.url);
    const lockers = Array.from({ length: count }, () => new Locker(backend));
    try {
      await ensureConnected(lockers[0]!);
      await test(lockers);
    } finally {
      await Promise.all(lockers.map((locker) => locker.close({ drain: 0 })));
    }
  }

  it.each(firstInQuickRun([20, 100]))(
    'grants a looping process at most 3 times during one wait, with a round trip of %d ms',
    async (roundTripMs) => {
      const proxy = await fixture.proxy();
      const looping = await ensureConnected(fixture.locker(proxy.url));
      const waiter = await ensureConnected(fixture.locker(proxy.url));
      proxy.add(latency({ latencyMs: roundTripMs / 2 }));
      let keys = 0;
      const waitOnce = async (phaseMs: number): Promise<void> => {
        const key = `hot-${keys++}`;
        const hot = new HotKey(key, [looping]);
        try {
          await hot.untilGrants(1);
          await pause(phaseMs);
          const before = hot.grants;
          const calledAt = now();
          const overtaken = await waiter.using(key, () => hot.grants - before);
          if (overtaken <= 3) return;
          // An undelayed waiter is overtaken at most twice, and each further grant takes two round trips.
          const delayMs = (overtaken - 3) * 2 * roundTripMs;
          throw new TimingFailure(`The waiter was overtaken ${overtaken} times`, {
            delayMs,
            during: [periodSince(calledAt)],
          });
        } finally {
          await hot.stop();
        }
      };
      for (let i = 0; i < WAITS; i++) await retryOnStall(() => waitOnce((2 * roundTripMs * i) / WAITS));
    },
    120_000,
  );

  it.each<[string, UsingOptions]>([
    ['a reader', { mode: 'shared' }],
    ['a permit holder', { permits: 2 }],
    ['a lease too short for the queue', { lease: '2s' }],
  ])('serves %s although the queue never empties', async (_, options) => {
    await withLockers(3, async (lockers) => {
      const outsider = await ensureConnected(fixture.locker());
      const hot = new HotKey('hot', lockers);
      try {
        for (let round = 0; round < WAITS; round++) {
          await hot.untilGrants(10);
          await expect(outsider.using('hot', { ...options, onBusy: 'throw' }, () => 'done')).resolves.toBe('done');
        }
      } finally {
        await hot.stop();
      }
    });
  });

  it(`queues ${CAPACITY[engine]} waiters, and serves everyone when there are more`, async () => {
    await withLockers(CAPACITY[engine] - PLACEHOLDERS[engine] + 3, async (lockers) => {
      const held = await fixture.locker().acquire('full', { lease: '60s' });
      const placeholders = Array.from({ length: PLACEHOLDERS[engine] }, () => `${randomUUID()}|`).join('');
      await fixture.sql(`UPDATE nestjs_locked SET owner = concat(owner, '${placeholders}') WHERE name = 'full'`);
      const served = new Set<Locker>();
      const loops = lockers.map(async (locker) => {
        while (served.size < lockers.length) await locker.using('full', { wait: '60s' }, () => served.add(locker));
      });
      await pollUntil('the overflow has left a marker', async () => (await fixture.count('wanted_until <> 0')) > 0);
      expect(await fixture.ownerEntries('full')).toHaveLength(1 + CAPACITY[engine]);
      await held.release();
      await Promise.all(loops);
    });
  }, 90_000);
});
