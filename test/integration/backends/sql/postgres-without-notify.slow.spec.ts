import { SqlFixture } from '../../../support/fixtures/sql.fixture.js';

/** The cases in which pg_notify is unavailable, with the SQL that sets up and reverts each. */
const CASES: readonly (readonly [string, setUp: string, revert: string])[] = [
  [
    'the function is missing, as in CockroachDB',
    'ALTER FUNCTION pg_catalog.pg_notify RENAME TO pg_notify_gone',
    'ALTER FUNCTION pg_catalog.pg_notify_gone RENAME TO pg_notify',
  ],
  [
    'the role may not call the function',
    'REVOKE EXECUTE ON FUNCTION pg_notify FROM PUBLIC',
    'GRANT EXECUTE ON FUNCTION pg_notify TO PUBLIC',
  ],
];

describe('postgres: a server without pg_notify', () => {
  let fixture: SqlFixture;

  beforeAll(async () => {
    fixture = await SqlFixture.start('postgres');
  }, 120_000);

  afterAll(() => fixture.stop());

  it.each(CASES)('falls back to polling with a warning if %s', async (key, setUp, revert) => {
    await fixture.sql(setUp);
    try {
      const warnings: string[] = [];
      const options = { url: fixture.server.url, onWarning: (message: string) => warnings.push(message) };
      const [holder, waiter] = [fixture.locker(options), fixture.locker({ ...options, listen: false })];
      const lease = await holder.acquire(key, { lease: 30_000 });
      const waiting = waiter.acquire(key, { wait: 10_000 });
      await fixture.untilHasWaiter(key);
      expect(await lease.release()).toEqual({ released: true });
      expect(await (await waiting).release()).toEqual({ released: true });
      // Only the holder warns, because the waiter has chosen polling with `listen: false`.
      expect(warnings).toEqual([expect.stringMatching(/cannot call pg_notify/)]);
    } finally {
      await fixture.sql(revert);
    }
  });
});
