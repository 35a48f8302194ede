import { type Engine, SqlStage } from '../../support/stages/sql.stage.js';
import { COUNTER, countTogether, expectTurnsForAll } from '../../support/processes/count-together.js';
import { boundOfRounds, oneEach, rounds } from '../../support/rounds.js';

const PROCESSES = 4;

/** A default that servers are given by their administrators, and one that fails statements of neighbours. */
const ISOLATIONS = ['READ COMMITTED', 'SERIALIZABLE'] as const;

describe.each<Engine>(['postgres', 'mariadb'])('%s, used by several processes', (engine) => {
  let stage: SqlStage;

  beforeAll(async () => {
    stage = await SqlStage.start(engine);
  }, 120_000);
  afterAll(() => stage.stop());

  it.each(oneEach(engine === 'postgres' ? 0 : 1, ISOLATIONS))(
    'no increment of an unguarded counter is lost, every process has its share, and each ends by itself: %s',
    async (isolation) => {
      await stage.sql(
        engine === 'postgres'
          ? `ALTER ROLE locker SET default_transaction_isolation = '${isolation.toLowerCase()}'`
          : `SET GLOBAL TRANSACTION ISOLATION LEVEL ${isolation}`,
      );
      const children = Array.from({ length: PROCESSES }, () => COUNTER);
      expectTurnsForAll(await countTogether(stage.server.url, children, rounds('countingSeconds')));
      expect(await stage.held()).toBe(0);
    },
    boundOfRounds(60_000),
  );
});
