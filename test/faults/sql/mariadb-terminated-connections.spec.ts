import { SqlFixture } from '../../support/fixtures/sql.fixture.js';

describe('mariadb: the server terminates connections', () => {
  let fixture: SqlFixture;

  beforeAll(async () => {
    fixture = await SqlFixture.start('mariadb');
  }, 120_000);

  afterAll(() => fixture.stop());

  it('retries when a connection is killed during a statement', async () => {
    const locker = fixture.locker();
    await locker.using('warm', () => undefined);
    const [last] = await fixture.sql('SELECT max(id) AS id FROM information_schema.processlist');
    // A KILL from another connection usually closes the socket before the error is sent. From a trigger, the error
    // always arrives.
    await fixture.sql(`CREATE TRIGGER kill_old BEFORE INSERT ON nestjs_locked FOR EACH ROW
IF CONNECTION_ID() <= ${String(last?.['id'])} THEN KILL CONNECTION_ID(); END IF`);
    expect(await locker.using('new', () => 'done')).toBe('done');
  });

  it('F40: retries during a shutdown and restart, and reports no failure as permanent', async () => {
    const locker = fixture.locker();
    let isStopped = false;
    const failures: unknown[] = [];
    const work = Array.from({ length: 8 }, async (_, n) => {
      while (!isStopped)
        await locker.using(`order:${n}`, () => undefined).catch((error: unknown) => failures.push(error));
    });
    await locker.using('order:0', () => undefined);
    await fixture.server.administer((query) => query('SHUTDOWN'));
    await fixture.server.exited;
    await fixture.server.restart('kept');
    expect(await locker.using('after', () => 'done')).toBe('done');
    isStopped = true;
    await Promise.all(work);
    // On a busy machine, the outage can outlast the retries. That must not be reported as a permanent failure.
    for (const failure of failures) expect(failure).not.toMatchObject({ outcome: 'not-applied', transient: false });
  }, 60_000);
});
