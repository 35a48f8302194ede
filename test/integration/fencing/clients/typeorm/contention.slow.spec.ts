import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';
import type { DataSource, Logger } from 'typeorm';
import { fencedTransaction } from '../../../../../lib/backends/typeorm/index.js';
import { guard } from '../../../../../lib/fencing/index.js';
import {
  FencingFixture,
  createLocker,
  sell,
  readSold,
  createStock,
} from '../../../../support/fencing/fencing.fixture.js';
import { createSeededRandom } from '../../../../support/random.js';
import { rounds, SEED } from '../../../../support/rounds.js';

const silentLogger: Logger = {
  logQuery: () => undefined,
  logQueryError: () => undefined,
  logQuerySlow: () => undefined,
  logSchemaBuild: () => undefined,
  logMigration: () => undefined,
  log: () => undefined,
};

const RUNS = rounds('fencedRuns');
const CONCURRENCY = 16;

/*
 * Above READ COMMITTED, PostgreSQL fails the newer holder with 40001 if the older transaction commits while the newer
 * one is waiting. That is a serialisation conflict, not a stale token.
 */
describe.each(['postgres', 'mariadb'] as const)('concurrent fenced transactions on %s', (engine) => {
  let fixture: FencingFixture;
  let dataSource: DataSource;

  beforeAll(async () => {
    fixture = await FencingFixture.start(engine);
    dataSource = await fixture.open();
  }, 120_000);

  afterAll(() => fixture.stop());

  it.each(['commits', 'rolls back'])(
    `the newer holder succeeds in ${RUNS} runs when the older one %s`,
    async (outcome) => {
      // All runs share these. The timers of a thousand lockers would occupy half a core.
      const [paused, successor] = [createLocker(), createLocker()];
      const random = createSeededRandom(SEED);
      const run = async (): Promise<void> => {
        const { id, key } = await createStock(dataSource);
        await using older = await paused.acquire(key);
        // Tokens follow the clock.
        await sleep(2);
        await using newer = await successor.acquire(key);
        // Create the fence row first. Otherwise guard() would insert it inside its transaction, which causes deadlocks
        // on MariaDB.
        await fencedTransaction(dataSource, older, () => Promise.resolve());
        let second: Promise<void> | undefined;
        const first = dataSource.transaction('REPEATABLE READ', async (manager) => {
          const execute = async (sql: string, params: readonly unknown[]): Promise<number> =>
            (await manager.queryRunner!.query(sql, [...params], true)).affected ?? 0;
          await guard(older, execute, { engine });
          await sell(id)(manager);
          second = fencedTransaction(dataSource, newer, { isolation: 'REPEATABLE READ' }, sell(id));
          await sleep(5 * random());
          if (outcome === 'rolls back') throw new Error('deliberate rollback');
        });
        if (outcome === 'commits') await first;
        else await expect(first).rejects.toThrow('deliberate rollback');
        await second;
        expect(await readSold(dataSource, id)).toBe(outcome === 'commits' ? 2 : 1);
      };
      for (let i = 0; i < RUNS; i += CONCURRENCY) await Promise.all(Array.from({ length: CONCURRENCY }, run));
    },
  );

  it('many consecutive holders of one key all succeed', async () => {
    const { id, key } = await createStock(dataSource);
    const locker = createLocker();
    const sale = (): Promise<void> =>
      locker.using(key, { wait: '20s' }, (lease) =>
        fencedTransaction(dataSource, lease, { isolation: 'REPEATABLE READ' }, sell(id)),
      );
    await Promise.all(Array.from({ length: 100 }, sale));
    expect(await readSold(dataSource, id)).toBe(100);
  });

  it('a missing fence row is created without a deadlock when many transactions need it concurrently', async () => {
    const { id, key } = await createStock(dataSource);
    const lease = await createLocker().acquire(key);
    const errors: string[] = [];
    const logger = { ...silentLogger, logQueryError: (error: string | Error) => void errors.push(inspect(error)) };
    const logged = await fixture.open({ logger });
    // Open the connections first. Otherwise the transactions would start one after another.
    await Promise.all(Array.from({ length: 20 }, () => logged.transaction(() => sleep(50))));
    const sale = (): Promise<void> => fencedTransaction(logged, lease, { isolation: 'REPEATABLE READ' }, sell(id));
    await Promise.all(Array.from({ length: 20 }, sale));
    expect(errors.filter((error) => /deadlock/i.test(error))).toEqual([]);
    expect(await readSold(dataSource, id)).toBe(20);
  });
});
