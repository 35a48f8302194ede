import { startPgBouncer, type PgBouncer } from './pg-bouncer.js';
import { startPostgres, type SqlServer } from './sql-server.js';
import { withSql, type Query } from '../clients/with-sql.js';

describe('startPgBouncer', () => {
  let server: SqlServer;
  let bouncer: PgBouncer;

  beforeAll(async () => {
    server = await startPostgres();
    bouncer = await startPgBouncer(server, { config: { default_pool_size: '1' } });
    await server.createTable('CREATE TABLE held (name VARCHAR(9) PRIMARY KEY)', 'held');
  }, 300_000);

  afterAll(async () => {
    await bouncer.stop();
    await server.stop();
  });

  function viaBouncer<T>(work: (query: Query) => Promise<T>, url = bouncer.url): Promise<T> {
    return withSql(url, work);
  }

  it('forwards statements to the server as the locker user', async () => {
    await viaBouncer((query) => query('INSERT INTO held VALUES ($1)', ['a']));
    expect(await withSql(server.url, (query) => query('SELECT name, current_user AS who FROM held'))).toEqual([
      { name: 'a', who: 'locker' },
    ]);
    await expect(viaBouncer((query) => query('DROP TABLE held'))).rejects.toThrow('must be owner');
  });

  it('shares a server connection between clients, so that session settings leak from one to another', async () => {
    const selectPid = 'SELECT pg_backend_pid() AS pid';
    await viaBouncer((first) =>
      viaBouncer(async (second) => {
        expect(await first(selectPid)).toEqual(await second(selectPid));
        expect(await second('SHOW work_mem')).toEqual([{ work_mem: '4MB' }]);
        await first(`SET work_mem = '5MB'`);
        expect(await second('SHOW work_mem')).toEqual([{ work_mem: '5MB' }]);
      }),
    );
  });

  it('rejects a wrong password', async () => {
    const url = Object.assign(new URL(bouncer.url), { password: 'wrong' }).href;
    await expect(viaBouncer((query) => query('SELECT 1'), url)).rejects.toThrow(/authentication failed/);
  });
});
