import { describeLockBackend } from '../../../../lib/testing/index.js';
import { AT_ONCE } from '../../../support/rounds.js';
import { type Engine, SqlStage } from '../../../support/stages/sql.stage.js';

describe.each<Engine>(['postgres', 'mariadb'])('%s', (engine) => {
  let database: SqlStage;

  beforeAll(async () => {
    database = await SqlStage.start(engine);
  }, 120_000);
  afterAll(() => database.stop());

  describeLockBackend(engine, () => database.fixture(), AT_ONCE);
});
