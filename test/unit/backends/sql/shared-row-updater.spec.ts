import type {
  HolderColumns,
  LockTable,
  HolderUpdate,
  RowSnapshot,
} from '../../../../lib/backends/sql/table/lock-table.js';
import {
  RowChange,
  type RowDraft,
  SharedRowUpdater,
} from '../../../../lib/backends/sql/shared-locks/shared-row-updater.js';
import { createReleaseChange } from '../../../../lib/backends/sql/shared-locks/shared.hold.js';

const EXPIRES_AT = Date.now() + 60_000;
const LEASE_MS = 10_000;

/** A fake lock row that counts its writes and can simulate a concurrent update. */
class FakeRow {
  isShared = true;
  owner = '~a:1';
  expiresAt = EXPIRES_AT;
  writes = 0;
  wantedMs = 0;
  readonly notifications: boolean[] = [];
  /** Runs once, just before the next write, to simulate a concurrent update. */
  concurrentUpdate: (() => void) | undefined;

  readonly table = {
    readSnapshot: (): Promise<RowSnapshot> => {
      const { owner, expiresAt, isShared } = this;
      const times = { sent: performance.now(), remainingMs: expiresAt - Date.now(), wantedMs: this.wantedMs };
      return Promise.resolve({ ...times, owner, expiresAt, firstToken: 1n, last: 1n, isShared });
    },
    swapHolders: (_key: string, expected: HolderColumns, next: HolderUpdate): Promise<boolean> => {
      this.concurrentUpdate?.();
      this.concurrentUpdate = undefined;
      if (expected.owner !== this.owner || expected.expiresAt !== this.expiresAt) return Promise.resolve(false);
      this.writes++;
      this.notifications.push(next.shouldNotify);
      ({ owner: this.owner, expiresAt: this.expiresAt } = next);
      return Promise.resolve(true);
    },
  } as Partial<LockTable> as LockTable;
}

function createJoinChange(owner: string, permits = Infinity): RowChange<boolean> {
  return new RowChange('acquirer', (draft: RowDraft) => {
    const hasVacancy = draft.holders.msUntilVacancy(permits) <= 0;
    if (hasVacancy) draft.holders = draft.holders.withHolder(owner, permits, LEASE_MS);
    return hasVacancy;
  });
}

describe('SharedRowUpdater', () => {
  it('combines concurrent changes from one process into few writes', async () => {
    const [updater, row] = [new SharedRowUpdater(), new FakeRow()];
    const names = Array.from({ length: 100 }, (_, i) => `owner${i}`);
    const joined = await Promise.all(names.map((name) => updater.update(row.table, 'k', createJoinChange(name))));
    expect(joined).toEqual(names.map(() => true));
    expect(row.writes).toBe(2);
    for (const name of names) expect(row.owner).toContain(name);
    await Promise.all(names.map((name) => updater.update(row.table, 'k', createReleaseChange(name))));
    expect([row.writes, row.owner]).toEqual([4, '~']);
  });

  it('writes nothing if the row has changed since it was read', async () => {
    const [updater, row] = [new SharedRowUpdater(), new FakeRow()];
    row.concurrentUpdate = () => (row.owner = `~b:${EXPIRES_AT}`);
    const change = createJoinChange('me');
    await expect(updater.update(row.table, 'k', change)).rejects.toThrow(
      expect.objectContaining({ name: 'RowChangedError' }),
    );
    expect([row.writes, change.conflicts]).toEqual([0, 1]);
    expect(await updater.update(row.table, 'k', change)).toBe(true);
    expect(row.owner).toMatch(/^~b:\d+,me:\d+$/);
  });

  it("never changes an exclusive holder's row", async () => {
    const [updater, row] = [new SharedRowUpdater(), new FakeRow()];
    [row.owner, row.isShared] = ['exclusive', false];
    await expect(updater.update(row.table, 'k', createJoinChange('me'))).rejects.toThrow();
    expect([row.owner, row.writes]).toEqual(['exclusive', 0]);
  });

  it('leaves a released permit to existing waiters, and notifies them', async () => {
    const [updater, row] = [new SharedRowUpdater(), new FakeRow()];
    row.owner = `~a:${EXPIRES_AT}:1`;
    row.wantedMs = 100;
    // The first change runs on its own, so the other two share a write.
    const updates = [createReleaseChange('unknown'), createReleaseChange('a'), createJoinChange('me', 1)].map(
      (change) => updater.update<unknown>(row.table, 'k', change),
    );
    const [, released, hasJoined] = await Promise.all(updates);
    expect([released, hasJoined]).toEqual([{ last: 1n, hasPermitWaiters: true }, false]);
    expect([row.owner, row.notifications]).toEqual(['~', [true]]);
  });
});
