import { setImmediate } from 'node:timers/promises';
import { createPool } from 'mysql2';
import { type Mysql2Pool, MysqlPool } from '../../../../lib/backends/sql/mysql/mysql.pool.js';
import { AbandonedSessions } from '../../../../lib/backends/sql/pool/abandoned-sessions.js';
import { blockEventLoop } from '../../../support/timing/block-event-loop.js';
import { SqlFixture } from '../../../support/fixtures/sql.fixture.js';

const TIMEOUT_MS = 500;

describe('mariadb: a process whose event loop was blocked', () => {
  let fixture: SqlFixture;

  beforeAll(async () => {
    fixture = await SqlFixture.start('mariadb');
  }, 120_000);
  afterAll(() => fixture.stop());

  it('accepts a reply that arrived before the statement timed out', async () => {
    const pool = new MysqlPool(
      createPool(fixture.server.url) as unknown as Mysql2Pool,
      TIMEOUT_MS,
      new AbandonedSessions(2),
    );
    try {
      // Connect and prepare the statement first, so that the next call needs only one round trip.
      await pool.execute({ text: 'SELECT SLEEP(?)', values: [0] });
      // Block after the I/O phase, so that the timeout is due before the reply is read.
      await setImmediate();
      const executing = pool.execute({ text: 'SELECT SLEEP(?)', values: [0] });
      await new Promise((resolve) => process.nextTick(resolve));
      blockEventLoop(TIMEOUT_MS + 50);
      await expect(executing).resolves.toMatchObject({ result: [[0]] });
    } finally {
      await pool.close();
    }
  });
});
