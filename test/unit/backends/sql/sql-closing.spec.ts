import { setImmediate } from 'node:timers/promises';
import { diagnose } from '../../../../lib/sql-common/diagnosis.js';
import type { LockTable } from '../../../../lib/backends/sql/table/lock-table.js';
import { SqlBackend } from '../../../../lib/backends/sql/sql.backend.js';

const SHARED_BY_OTHERS = { last: 1n, remainingMs: 3_600_000, wantedMs: 0, isShared: true };

it('whoever gives up a wait while the store is closed does not open it again', async () => {
  let opened = 0;
  const table: Partial<LockTable> = {
    listen: () => ({ isListening: true, close: () => undefined }),
    waitExclusive: () => Promise.resolve(SHARED_BY_OTHERS),
    expireWriterMarker: () => undefined,
    close: () => undefined,
  };
  const backend = new SqlBackend({
    name: 'fake',
    open: () => Promise.resolve((opened++, table as LockTable)),
    diagnose: (error) => diagnose(error, []),
  });
  const patience = new AbortController();
  const waiting = backend.freed('k', patience.signal).catch(() => undefined);
  await setImmediate();
  const closed = backend.close();
  patience.abort();
  await Promise.all([closed, waiting]);
  expect(opened).toBe(1);
});
