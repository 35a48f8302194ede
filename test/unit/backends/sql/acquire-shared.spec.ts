import { jest } from '@jest/globals';
import type { Dialect, LockTable, RowSnapshot } from '../../../../lib/backends/sql/table/lock-table.js';
import { diagnose } from '../../../../lib/sql-common/diagnosis.js';
import { SqlBackend } from '../../../../lib/backends/sql/sql.backend.js';
import { createAcquireRequest } from '../../../support/fixtures/sqlite-lock-file.js';

/** A table with a shared row on which every update loses to a concurrent one. */
function createContendedTable(remainingMs: number): LockTable {
  const createSnapshot = (): RowSnapshot => ({
    ...{ sent: performance.now(), owner: '~a', expiresAt: 1e12 + remainingMs, remainingMs, isShared: true },
    ...{ wantedMs: 0, firstToken: 1n, last: 1n },
  });
  const table: Partial<LockTable> = {
    acquireShared: () => Promise.resolve(createSnapshot()),
    readSnapshot: () => Promise.resolve(createSnapshot()),
    swapHolders: () => Promise.resolve(false),
    close: () => undefined,
  };
  return table as LockTable;
}

it.each([
  ['every update conflicts', 60_000],
  ['the last holder leaves during every attempt', 0],
])('reports a shared key as busy, before the operation times out, if %s', async (_, remainingMs) => {
  const dialect: Dialect = {
    name: 'contended',
    open: () => Promise.resolve(createContendedTable(remainingMs)),
    diagnose: (error) => diagnose(error, []),
  };
  const backend = new SqlBackend(dialect);
  const startedAt = performance.now();
  const onContended = jest.fn();
  const request = { ...createAcquireRequest({ mode: 'shared' }), onContended };
  expect(await backend.acquire(request)).toEqual({ busy: true, remainingMs: 0 });
  expect(onContended).toHaveBeenCalled();
  expect(performance.now() - startedAt).toBeGreaterThan(900);
  await backend.close();
});
