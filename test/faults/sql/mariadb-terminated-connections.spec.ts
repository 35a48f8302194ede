import { SqlStage } from '../../support/stages/sql.stage.js';

describe('mariadb: farewells', () => {
  let stage: SqlStage;

  beforeAll(async () => {
    stage = await SqlStage.start('mariadb');
  }, 120_000);

  afterAll(() => stage.stop());

  it('a connection that is killed in the middle of a statement costs an attempt, not the lock', async () => {
    const locker = stage.locker();
    await locker.using('warm', () => undefined);
    const [last] = await stage.sql('SELECT max(id) AS id FROM information_schema.processlist');
    // A KILL from outside closes the socket too, mostly before the error is written. From inside the error always arrives.
    await stage.sql(`CREATE TRIGGER kill_old BEFORE INSERT ON nestjs_locked FOR EACH ROW
IF CONNECTION_ID() <= ${String(last?.['id'])} THEN KILL CONNECTION_ID(); END IF`);
    expect(await locker.using('new', () => 'done')).toBe('done');
  });

  it('F40: while the server is shut down and started again, calls are repeated, and none is refused for good', async () => {
    const locker = stage.locker();
    let isOver = false;
    const failures: unknown[] = [];
    const work = Array.from({ length: 8 }, async (_, n) => {
      while (!isOver) await locker.using(`order:${n}`, () => undefined).catch((error: unknown) => failures.push(error));
    });
    await locker.using('order:0', () => undefined);
    await stage.server.administer((query) => query('SHUTDOWN'));
    await stage.server.ended;
    await stage.server.restart('kept');
    expect(await locker.using('after', () => 'done')).toBe('done');
    isOver = true;
    await Promise.all(work);
    // One that was away for too long, on a busy machine, is told as such.
    for (const failure of failures) expect(failure).not.toMatchObject({ outcome: 'not-applied', transient: false });
  }, 60_000);
});
