import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Database from 'libsql';
import { markStatements } from '../../../../lib/backends/sql/marks/mark.statements.js';
import { MarkTable } from '../../../../lib/backends/sql/marks/mark.table.js';
import { postgresMarkDialect } from '../../../../lib/backends/sql/postgres/postgres.statements.js';
import { sqlite } from '../../../../lib/backends/sql/sqlite/index.js';
import type { LockBackend } from '../../../../lib/core/contract/backend.js';
import { diagnoseMysql } from '../../../../lib/sql-common/mysql.diagnosis.js';
import { diagnosePostgres } from '../../../../lib/sql-common/postgres.diagnosis.js';

const createDriverError = (code: string, message: string): Error => Object.assign(new Error(message), { code });

describe('a table that is dropped from an open SQLite file', () => {
  let folder: string;
  let backend: LockBackend;

  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), 'nestjs-locked-missing-'));
    backend = sqlite({ file: join(folder, 'locks.db'), table: 'shop_locks' });
    await backend.marks?.read('job');
  });
  afterEach(async () => {
    await backend.close?.();
    rmSync(folder, { recursive: true });
  });

  function dropTable(table: string): void {
    const database = new Database(join(folder, 'locks.db'));
    database.exec(`DROP TABLE ${table}`);
    database.close();
  }

  it('is reported with its name, purpose and fix: the lock table', async () => {
    dropTable('shop_locks');
    await expect(backend.ping()).rejects.toThrow(/lock table `shop_locks` does not exist.*Every lock.*lockTableDdl/);
  });

  it('is reported with its name, purpose and fix: the marks table', async () => {
    dropTable('shop_locks_marks');
    await expect(backend.marks?.read('job')).rejects.toThrow(
      /marks table `shop_locks_marks` does not exist.*`once`.*markTableDdl/,
    );
  });
});

describe('a table that is missing on a database server', () => {
  it.each([
    [diagnosePostgres, '42P01', 'relation "shop_locks" does not exist', 'shop_locks'],
    [diagnosePostgres, '42P01', 'relation "app.shop_locks" does not exist', 'app.shop_locks'],
    [diagnosePostgres, '42P01', 'Relation »shop_locks« existiert nicht', 'shop_locks'],
    [diagnoseMysql, 'ER_NO_SUCH_TABLE', "Table 'my-db.shop_locks' doesn't exist", 'shop_locks'],
  ])('is reported with its name, purpose and fix (%#)', (diagnose, code, text, name) => {
    const { kind, message } = diagnose(createDriverError(code, text));
    expect(kind).toBe('unprepared');
    expect(message).toContain(`The lock table \`${name}\` does not exist. Every lock needs it.`);
    expect(message).toMatch(/createTable: true.*CreateLocks1767225600000.*lockTableDdl/);
  });

  it.each([
    ['public.nestjs_locked', false],
    ['nestjs_locked_marks', false],
    ['shop_locks', true],
  ])('%s mentions the `table` option only if the name is custom', (name, isCustom) => {
    const { message } = diagnosePostgres(createDriverError('42P01', `relation "${name}" does not exist`));
    expect(message.includes('`table` option')).toBe(isCustom);
  });

  it("is reported without a name if the server's message has none", () => {
    expect(diagnosePostgres(createDriverError('42P01', 'error')).message).toMatch(/^The lock table does not exist/);
  });

  it('is reported as the marks table when the first mark is read', async () => {
    const table = new MarkTable(markStatements('shop_locks_marks', postgresMarkDialect), {
      prepare: () => Promise.reject(createDriverError('42P01', 'relation "shop_locks_marks" does not exist')),
      isMissing: () => true,
      run: () => undefined,
    });
    await expect(table.read('job')).rejects.toMatchObject({
      unprepared: true,
      message: expect.stringMatching(
        /marks table `shop_locks_marks` does not exist.*`once`.*CreateMarks1767225600002.*markTableDdl/,
      ) as unknown,
    });
  });
});
