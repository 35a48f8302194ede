import { runNode } from '../../support/processes/run-node.js';
import { type SqlServer, startPostgres } from '../../support/servers/sql-server.js';

const PROCESSES = 3;

describe('the first deploy to an empty PostgreSQL, where each process runs the migrations', () => {
  let server: SqlServer;
  beforeEach(async () => {
    server = await startPostgres();
  }, 120_000);
  afterEach(() => server.stop());

  const start = (migrates: 'yes' | 'no'): ReturnType<typeof runNode> =>
    runNode(['test/faults/samples/first-deploy.child.mjs', server.adminUrl, migrates]);

  it('all start, although the locks look for their table before it is there', async () => {
    const ends = await Promise.all(Array.from({ length: PROCESSES }, () => start('yes')));
    // Where another process was quicker, TypeORM says that its migration has failed, and NestJS begins once more.
    const quicker =
      /^Migration "CreateLocks1767225600000" failed, error: (relation .* already exists|duplicate key .*)\n/;
    const said = ends.map(({ code, output }) => ({ code, output: output.replace(quicker, '') }));
    expect(said).toEqual(Array.from({ length: PROCESSES }, () => ({ code: 0, output: 'locked\n' })));
  }, 60_000);

  it('without the migration the start is refused, and the message says what to do', async () => {
    expect(await start('no')).toEqual({ code: 1, output: expect.stringContaining('CreateLocks1767225600000') });
  }, 60_000);
});
