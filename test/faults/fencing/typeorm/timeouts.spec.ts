import { setTimeout as sleep } from 'node:timers/promises';
import { MemoryBackend } from '../../../../lib/backends/memory/memory.backend.js';
import { fencedTransaction } from '../../../../lib/backends/typeorm/index.js';
import { Locker } from '../../../../lib/core/index.js';
import { FakeClock } from '../../../../lib/testing/fakes/fake-clock.js';
import { backendFromUrl } from '../../../support/clients/backend-from-url.js';
import { FencingFixture, sell, readSold, createStock } from '../../../support/fencing/fencing.fixture.js';
import { startHandoffFixture } from '../../../support/fixtures/handoff.fixture.js';

const LONG = { lease: '60s', wait: '60s' } as const;

describe.each([
  ['postgres', ['postgres', 'redis']],
  ['mariadb', ['mariadb']],
] as const)('%s: the timeouts of a fenced transaction', (engine, lockBackends) => {
  let fixture: FencingFixture;
  beforeAll(async () => {
    fixture = await FencingFixture.start(engine);
  }, 120_000);
  afterAll(() => fixture.stop());

  it.each(lockBackends)(
    'allow a call that outlasts the provisional grant, after a wait for a lock on %s',
    async (name) => {
      const dataSource = await fixture.open();
      const { id, key } = await createStock(dataSource);
      const backend = await startHandoffFixture(name);
      const locker = new Locker(await backendFromUrl(backend.url));
      try {
        const holder = await backend.fixture.contender();
        // The first round creates the fence row and prepares the statements, so the second transaction begins right
        // after its grant.
        for (const callMs of [0, backend.provisionalMs + 1_000]) {
          await holder.acquire(key, LONG);
          const selling = locker.using(key, LONG, (lease) =>
            fencedTransaction(dataSource, lease, async (manager) => {
              await sleep(callMs);
              await sell(id)(manager);
            }),
          );
          await backend.untilQueued(key, 1);
          await holder.release();
          await selling;
        }
        expect(await readSold(dataSource, id)).toBe(2);
      } finally {
        await locker.close();
        await backend.fixture.stop();
      }
    },
    120_000,
  );

  it('equal the length of the lease after a late local handover', async () => {
    const dataSource = await fixture.open();
    const { key } = await createStock(dataSource);
    const clock = new FakeClock();
    const locker = new Locker(new MemoryBackend(clock), { clock, lease: '50s', handOver: { time: '1m' } });
    const first = await locker.acquire(key);
    const waiting = locker.acquire(key, { wait: '1m' });
    clock.block(24_000);
    await first.release();
    const second = await waiting;
    expect([second.token, second.remainingMs < 25_000]).toEqual([first.token + 1n, true]);
    const sql = {
      postgres: `SELECT current_setting('idle_in_transaction_session_timeout') AS idle`,
      mariadb: `SELECT concat(@@idle_transaction_timeout, 's') AS idle`,
    }[engine];
    expect(await fencedTransaction(dataSource, second, (manager) => manager.query(sql))).toEqual([{ idle: '50s' }]);
  });
});
