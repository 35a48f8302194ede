import { type Engine, SqlFixture } from '../../support/fixtures/sql.fixture.js';
import { COUNTER_SCRIPT, runCounterProcesses, expectNoStarvation } from '../../support/processes/counter-processes.js';
import { timeoutForRounds, oneInQuickRun, rounds } from '../../support/rounds.js';

const PROCESSES = 4;

/** A common default isolation level, and one under which concurrent statements can fail. */
const ISOLATIONS = ['READ COMMITTED', 'SERIALIZABLE'] as const;

describe.each<Engine>(['postgres', 'mariadb'])('%s, used by several processes', (engine) => {
  let fixture: SqlFixture;

  beforeAll(async () => {
    fixture = await SqlFixture.start(engine);
  }, 120_000);
  afterAll(() => fixture.stop());

  it.each(oneInQuickRun(engine === 'postgres' ? 0 : 1, ISOLATIONS))(
    'loses no increment of a counter that only the lock protects, starves no process, and lets each exit: %s',
    async (isolation) => {
      await fixture.sql(
        engine === 'postgres'
          ? `ALTER ROLE locker SET default_transaction_isolation = '${isolation.toLowerCase()}'`
          : `SET GLOBAL TRANSACTION ISOLATION LEVEL ${isolation}`,
      );
      const children = Array.from({ length: PROCESSES }, () => COUNTER_SCRIPT);
      expectNoStarvation(await runCounterProcesses(fixture.server.url, children, rounds('countingSeconds')));
      expect(await fixture.countHeld()).toBe(0);
    },
    timeoutForRounds(60_000),
  );
});
