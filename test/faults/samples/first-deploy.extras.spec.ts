import { runNode } from '../../support/processes/run-node.js';
import { type SqlServer, startPostgres } from '../../support/servers/sql-server.js';

const PROCESSES = 3;

describe('the first deployment to an empty PostgreSQL database, with migrations at startup', () => {
  let server: SqlServer;
  beforeEach(async () => {
    server = await startPostgres();
  }, 120_000);
  afterEach(() => server.stop());

  const start = (migrates: 'yes' | 'no'): ReturnType<typeof runNode> =>
    runNode(['test/faults/samples/first-deploy.child.mjs', server.adminUrl, migrates]);

  it('starts every process, although LockModule checks for its table before the migration has run', async () => {
    const results = await Promise.all(Array.from({ length: PROCESSES }, () => start('yes')));
    // If another process ran the migration first, TypeORM logs a failed migration, and NestJS retries.
    const migrationConflict =
      /^Migration "CreateLocks1767225600000" failed, error: (relation .* already exists|duplicate key .*)\n/;
    const outputs = results.map(({ code, output }) => ({ code, output: output.replace(migrationConflict, '') }));
    expect(outputs).toEqual(Array.from({ length: PROCESSES }, () => ({ code: 0, output: 'locked\n' })));
  }, 60_000);

  it('fails at startup if the migration is missing, and names the migration', async () => {
    expect(await start('no')).toEqual({ code: 1, output: expect.stringContaining('CreateLocks1767225600000') });
  }, 60_000);
});
