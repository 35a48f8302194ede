import { setImmediate } from 'node:timers/promises';
import { diagnose } from '../../../../lib/sql-common/diagnosis.js';
import type { LockTable } from '../../../../lib/backends/sql/table/lock-table.js';
import { SqlBackend } from '../../../../lib/backends/sql/sql.backend.js';

const SHARED_BY_OTHERS = { last: 1n, remainingMs: 3_600_000, wantedMs: 0, isShared: true };

it('does not reopen a closing backend when a waiter cancels', async () => {
  let openCount = 0;
  const table: Partial<LockTable> = {
    listen: () => ({ isListening: true, close: () => undefined }),
    waitExclusive: () => Promise.resolve(SHARED_BY_OTHERS),
    expireWriterMarker: () => undefined,
    close: () => undefined,
  };
  const backend = new SqlBackend({
    name: 'fake',
    open: () => Promise.resolve((openCount++, table as LockTable)),
    diagnose: (error) => diagnose(error, []),
  });
  const controller = new AbortController();
  const waiting = backend.freed('k', controller.signal).catch(() => undefined);
  await setImmediate();
  const closed = backend.close();
  controller.abort();
  await Promise.all([closed, waiting]);
  expect(openCount).toBe(1);
});
