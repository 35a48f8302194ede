import { LockFile } from '../../support/fixtures/sqlite-lock-file.js';
import { SQLITE_ENGINES } from '../../support/clients/sqlite-engines.js';

describe.each(SQLITE_ENGINES)('sqlite on %s: an operation that found the file busy', (engine) => {
  it('leaves no transaction open, so that later grants are committed', async () => {
    const file = await LockFile.create({ engine });
    const [table, other] = [await file.table(), file.connect()];
    const operations = [
      () => table.acquire('new', 'o', 1, 60_000),
      () => table.renew('held', 'o', 90_000),
      () => table.release('held', 'o', { used: 1, keepMs: 0 }),
      () => table.waitExclusive('held', { ttlMs: 60_000, refreshBelowMs: 60_000 }),
      () => table.purge(''),
    ];
    await table.acquire('held', 'o', 1, 60_000);
    for (const [i, operation] of operations.entries()) {
      other.exec('BEGIN IMMEDIATE');
      expect(operation).toThrow(/locked/);
      other.exec('COMMIT');
      await table.acquire(`after ${i}`, 'o', 1, 60_000);
      expect(file.count(`name = 'after ${i}'`)).toBe(1);
    }
    other.close();
    await table.close();
    await file.remove();
  });
});
