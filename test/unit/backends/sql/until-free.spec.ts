import type { LockTable, RunOperation } from '../../../../lib/backends/sql/table/lock-table.js';
import { waitUntilFree, createExclusiveWait } from '../../../../lib/backends/sql/waiting/wait-until-free.js';

const HELD = { last: 1n, remainingMs: 3_600_000, wantedMs: 0 };

describe('waiting until a key is free', () => {
  it('R08: a release that comes with the answer to who leaves word is heard', async () => {
    let wake: (() => void) | undefined;
    let asked = 0;
    const table = {
      listen: (_key: string, woken: () => void) => {
        wake = woken;
        return { isListening: true, close: () => undefined };
      },
      // Held, and before the waiter has heard of it, given back.
      waitExclusive: () => (asked++, wake?.(), Promise.resolve(HELD)),
    } as Partial<LockTable> as LockTable;
    const operate: RunOperation = async (operation) => await operation(table, false);
    await waitUntilFree(table, 'k', new AbortController().signal, 0, createExclusiveWait('k', operate, undefined));
    expect(asked).toBe(1);
  });

  it('takes its word back when its caller leaves while it finds the key free', async () => {
    const caller = new AbortController();
    const done: string[] = [];
    const table = {
      listen: () => ({ isListening: true, close: () => undefined }),
      waitExclusive: () => {
        done.push('want');
        caller.abort();
        return Promise.resolve(undefined);
      },
      expireWriterMarker: () => {
        done.push('withdraw');
        return Promise.resolve();
      },
    } as Partial<LockTable> as LockTable;
    const operate: RunOperation = async (operation) => await operation(table, false);
    await waitUntilFree(table, 'k', caller.signal, 0, createExclusiveWait('k', operate, undefined));
    expect(done).toEqual(['want', 'withdraw']);
  });
});
