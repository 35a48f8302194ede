import { MarkTable } from '../../../../lib/backends/sql/marks/mark.table.js';

it('prepares the table again after a synchronous failure, such as a busy SQLite file', async () => {
  let attempts = 0;
  const table = new MarkTable({
    prepare: () => {
      if (++attempts === 1) throw new Error('SQLITE_BUSY');
    },
    isMissing: () => false,
    run: () => [],
  });
  await expect(table.ready()).rejects.toThrow('SQLITE_BUSY');
  await table.ready();
  await table.ready();
  expect(attempts).toBe(2);
});
