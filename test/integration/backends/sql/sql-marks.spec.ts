import { DataSource } from 'typeorm';
import { CreateMarks1767225600002, lockTableDdl, typeorm } from '../../../../lib/backends/typeorm/index.js';
import { sqlite } from '../../../../lib/backends/sql/sqlite/index.js';
import { SqliteDialect } from '../../../../lib/backends/sql/sqlite/sqlite.dialect.js';
import { startPostgres } from '../../../support/servers/sql-server.js';
import { LockFile } from '../../../support/stages/sqlite.lock-file.js';
import { sqliteDriver } from '../../../support/clients/sqlite-engines.js';

describe('the table of marks', () => {
  let file: LockFile;
  beforeEach(async () => {
    file = await LockFile.make();
  });
  afterEach(() => file.remove());

  const marks = (): unknown[] => file.rows('SELECT name FROM nestjs_locked_marks ORDER BY name').flat();

  it('is cleaned of marks that have ended, slice by slice', async () => {
    const table = await new SqliteDialect({ file: file.path, table: 'nestjs_locked', synchronous: 'normal' }).open();
    // More than two slices; every hundredth one is to stay.
    for (let i = 0; i < 450; i++) {
      await table.marks.replace(String(1_000 + i), undefined, 'done', i % 100 === 0 ? undefined : -1);
    }
    expect(marks()).toHaveLength(450);
    for (let after: string | undefined = ''; after !== undefined;) after = await table.marks.purge(after);
    expect(marks()).toEqual(['1000', '1100', '1200', '1300', '1400']);
    await table.close();
  });

  it('is made and dropped by a migration', async () => {
    const migrations = [CreateMarks1767225600002];
    const dataSource = new DataSource({
      type: 'better-sqlite3',
      driver: sqliteDriver(),
      database: file.path,
      migrations,
    });
    await dataSource.initialize();
    await dataSource.runMigrations();
    expect(marks()).toEqual([]);
    const backend = sqlite({ file: file.path });
    expect(await backend.marks!.replace('job', undefined, 'done')).toBe(true);
    await backend.close!();
    expect(marks()).toEqual(['job']);
    await dataSource.undoLastMigration();
    expect(marks).toThrow(/no such table/);
    await dataSource.destroy();
  });

  it('is missed by name on a server, where locks go on without it', async () => {
    const server = await startPostgres();
    try {
      await server.createTable(lockTableDdl('postgres'), 'nestjs_locked');
      const backend = typeorm({ url: server.url });
      await backend.ping();
      const missing = {
        unprepared: true,
        message: expect.stringMatching(/table of marks does not exist.*CreateMarks/),
      };
      await expect(backend.marks!.read('job')).rejects.toMatchObject(missing);
      await backend.ping();
      await backend.close!();
    } finally {
      await server.stop();
    }
  }, 120_000);
});
