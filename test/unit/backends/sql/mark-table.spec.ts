import { markStatements } from '../../../../lib/backends/sql/marks/mark.statements.js';
import { MarkTable } from '../../../../lib/backends/sql/marks/mark.table.js';
import { sqliteMarkDialect } from '../../../../lib/backends/sql/sqlite/sqlite.statements.js';

it('prepares the table again after a synchronous failure, such as a busy SQLite file', async () => {
  let attempts = 0;
  const table = new MarkTable(markStatements('marks', sqliteMarkDialect), {
    prepare: () => {
      if (++attempts === 1) throw new Error('SQLITE_BUSY');
    },
    isMissing: () => false,
    run: () => undefined,
  });
  await expect(table.ready()).rejects.toThrow('SQLITE_BUSY');
  await table.ready();
  await table.ready();
  expect(attempts).toBe(2);
});
