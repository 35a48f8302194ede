import { Locker } from 'nestjs-locked/core';
import { mysql } from 'nestjs-locked/mysql';
import { LockHealthIndicator } from 'nestjs-locked/terminus';
import { createLockTables } from '../../support/fixtures/sql.fixture.js';
import { SqlServer } from '../../support/servers/sql-server.js';

/** The default timeout of a Kubernetes probe. */
const PROBE_TIMEOUT_MS = 1_000;

let server: SqlServer;
let locker: Locker;

beforeAll(async () => {
  server = await SqlServer.start('mariadb');
  await createLockTables(server);
  locker = new Locker(mysql({ url: server.url }));
  await locker.ping();
}, 120_000);

afterAll(async () => {
  await locker.close();
  await server.stop();
});

it('answers every health check in time while mysqldump locks the tables', async () => {
  const indicator = new LockHealthIndicator(locker);
  await server.administer(async (query) => {
    await query('LOCK TABLES nestjs_locked READ, nestjs_locked_marks READ');
    // More checks than the pool has connections, because each could leave a write probe waiting.
    for (let check = 0; check < 12; check++) {
      const startedAt = performance.now();
      expect(await indicator.pingCheck('locks')).toEqual({ locks: { status: 'up' } });
      expect(performance.now() - startedAt).toBeLessThan(PROBE_TIMEOUT_MS);
    }
  });
});
