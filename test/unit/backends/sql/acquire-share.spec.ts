import type { Dialect, LockTable, RowSnapshot } from '../../../../lib/backends/sql/table/lock-table.js';
import { diagnose } from '../../../../lib/sql-common/diagnosis.js';
import { SqlBackend } from '../../../../lib/backends/sql/sql.backend.js';
import { request } from '../../../support/stages/sqlite.lock-file.js';

/** A key that others share, who are quicker all the time. */
function crowded(): LockTable {
  const seen = (): RowSnapshot => ({
    ...{ sent: performance.now(), owner: '~a', expiresAt: 1e12 + 60_000, remainingMs: 60_000, isShared: true },
    ...{ wantedMs: 0, firstToken: 1n, last: 1n },
  });
  const table: Partial<LockTable> = {
    acquireShared: () => Promise.resolve(seen()),
    readSnapshot: () => Promise.resolve(seen()),
    swapHolders: () => Promise.resolve(false),
    close: () => undefined,
  };
  return table as LockTable;
}

it('who is overtaken all the time is told that the key is busy, before core takes the store for silent', async () => {
  const dialect: Dialect = {
    name: 'crowded',
    open: () => Promise.resolve(crowded()),
    diagnose: (error) => diagnose(error, []),
  };
  const backend = new SqlBackend(dialect);
  const since = performance.now();
  expect(await backend.acquire(request({ mode: 'shared' }))).toEqual({ busy: true, remainingMs: 0 });
  expect(performance.now() - since).toBeGreaterThan(900);
  await backend.close();
});
