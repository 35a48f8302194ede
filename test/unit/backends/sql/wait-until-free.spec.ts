import type { LockTable, RunOperation } from '../../../../lib/backends/sql/table/lock-table.js';
import { PollSchedule } from '../../../../lib/backends/sql/waiting/poll-schedule.js';
import { waitUntilFree, createExclusiveWait } from '../../../../lib/backends/sql/waiting/wait-until-free.js';

const HELD = { last: 1n, remainingMs: 3_600_000, wantedMs: 0 };

describe('waitUntilFree()', () => {
  it('notices a release that happens while the wait marker is being written', async () => {
    let wake: (() => void) | undefined;
    let polls = 0;
    const table = {
      listen: (_key: string, onWake: () => void) => {
        wake = onWake;
        return { isListening: true, close: () => undefined };
      },
      // The statement finds the key held, but the release is notified before the reply arrives.
      waitExclusive: () => (polls++, wake?.(), Promise.resolve(HELD)),
    } as Partial<LockTable> as LockTable;
    const runOperation: RunOperation = async (operation) => await operation(table, false);
    await waitUntilFree(
      table,
      'k',
      new AbortController().signal,
      new PollSchedule(0),
      createExclusiveWait('k', runOperation, undefined),
    );
    expect(polls).toBe(1);
  });

  it('expires its wait marker if the caller aborts during a poll that finds the key free', async () => {
    const caller = new AbortController();
    const calls: string[] = [];
    const table = {
      listen: () => ({ isListening: true, close: () => undefined }),
      waitExclusive: () => {
        calls.push('waitExclusive');
        caller.abort();
        return Promise.resolve(undefined);
      },
      expireWriterMarker: () => {
        calls.push('expireWriterMarker');
        return Promise.resolve();
      },
    } as Partial<LockTable> as LockTable;
    const runOperation: RunOperation = async (operation) => await operation(table, false);
    await waitUntilFree(
      table,
      'k',
      caller.signal,
      new PollSchedule(0),
      createExclusiveWait('k', runOperation, undefined),
    );
    expect(calls).toEqual(['waitExclusive', 'expireWriterMarker']);
  });
});
