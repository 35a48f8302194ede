import { DataSource } from 'typeorm';
import { CreateMarks1767225600002, lockTableDdl } from '../../../../lib/backends/typeorm/index.js';
import { sqlite } from '../../../../lib/backends/sql/sqlite/index.js';
import { SqliteDialect } from '../../../../lib/backends/sql/sqlite/sqlite.dialect.js';
import { startPostgres } from '../../../support/servers/sql-server.js';
import { LockFile } from '../../../support/fixtures/sqlite-lock-file.js';
import { sqliteDriver } from '../../../support/clients/sqlite-engines.js';
import { typeormAt } from '../../../support/clients/typeorm-at.js';

describe('the marks table', () => {
  let file: LockFile;
  beforeEach(async () => {
    file = await LockFile.create();
  });
  afterEach(() => file.remove());

  const listMarks = (): unknown[] => file.rows('SELECT name FROM nestjs_locked_marks ORDER BY name').flat();

  it('is purged of expired marks in slices', async () => {
    const table = await new SqliteDialect({ file: file.path, table: 'nestjs_locked', synchronous: 'normal' }).open();
    // More than two slices. Every hundredth mark never expires.
    for (let i = 0; i < 450; i++) {
      await table.marks.replace(String(1_000 + i), undefined, 'done', i % 100 === 0 ? undefined : -1);
    }
    expect(listMarks()).toHaveLength(450);
    for (let after: string | undefined = ''; after !== undefined;) after = await table.marks.purge(after);
    expect(listMarks()).toEqual(['1000', '1100', '1200', '1300', '1400']);
    await table.close();
  });

  it('is created and dropped by a migration', async () => {
    const migrations = [CreateMarks1767225600002];
    const dataSource = new DataSource({
      type: 'better-sqlite3',
      driver: sqliteDriver(),
      database: file.path,
      migrations,
    });
    await dataSource.initialize();
    await dataSource.runMigrations();
    expect(listMarks()).toEqual([]);
    const backend = sqlite({ file: file.path });
    expect(await backend.marks!.replace('job', undefined, 'done')).toBe(true);
    await backend.close!();
    expect(listMarks()).toEqual(['job']);
    await dataSource.undoLastMigration();
    expect(listMarks).toThrow(/no such table/);
    await dataSource.destroy();
  });

  it('is named in the error if it is missing on a server, and locks work without it', async () => {
    const server = await startPostgres();
    try {
      await server.createTable(lockTableDdl('postgres'), 'nestjs_locked');
      const backend = typeormAt({ url: server.url });
      await backend.ping();
      const missing = {
        unprepared: true,
        message: expect.stringMatching(/marks table `nestjs_locked_marks` does not exist.*CreateMarks/),
      };
      await expect(backend.marks!.read('job')).rejects.toMatchObject(missing);
      await backend.ping();
      await backend.close!();
    } finally {
      await server.stop();
    }
  }, 120_000);
});
