import { SqlStage } from '../../../support/stages/sql.stage.js';

/** How a server refuses that has the protocol and the SQL of PostgreSQL, but nobody to tell (CockroachDB), or a role without the right. */
const REFUSALS: readonly (readonly [string, spoil: string, mend: string])[] = [
  [
    'has no pg_notify, in the way of CockroachDB',
    'ALTER FUNCTION pg_catalog.pg_notify RENAME TO pg_notify_gone',
    'ALTER FUNCTION pg_catalog.pg_notify_gone RENAME TO pg_notify',
  ],
  [
    'does not let the role call it',
    'REVOKE EXECUTE ON FUNCTION pg_notify FROM PUBLIC',
    'GRANT EXECUTE ON FUNCTION pg_notify TO PUBLIC',
  ],
];

describe('postgres: a stand-in that cannot notify', () => {
  let stage: SqlStage;

  beforeAll(async () => {
    stage = await SqlStage.start('postgres');
  }, 120_000);

  afterAll(() => stage.stop());

  it.each(REFUSALS)('%s: waiters look by themselves, and a warning says so', async (key, spoil, mend) => {
    await stage.sql(spoil);
    try {
      const warnings: string[] = [];
      const given = { url: stage.server.url, onWarning: (message: string) => warnings.push(message) };
      const [holder, waiter] = [stage.locker(given), stage.locker({ ...given, listen: false })];
      const lease = await holder.acquire(key, { lease: 30_000 });
      const waiting = waiter.acquire(key, { wait: 10_000 });
      await stage.untilAwaited(key);
      expect(await lease.release()).toEqual({ released: true });
      expect(await (await waiting).release()).toEqual({ released: true });
      // Whoever polls on purpose need not be told.
      expect(warnings).toEqual([expect.stringMatching(/cannot call pg_notify/)]);
    } finally {
      await stage.sql(mend);
    }
  });
});
