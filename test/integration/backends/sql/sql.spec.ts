import { describeLockBackend } from '../../../../lib/testing/index.js';
import { AT_ONCE } from '../../../support/rounds.js';
import { type Engine, SqlStage } from '../../../support/stages/sql.stage.js';

describe.each<Engine>(['postgres', 'mariadb'])('%s', (engine) => {
  let stage: SqlStage;

  beforeAll(async () => {
    stage = await SqlStage.start(engine);
  }, 120_000);
  afterAll(() => stage.stop());

  describeLockBackend(engine, () => stage.fixture(), AT_ONCE);
});
