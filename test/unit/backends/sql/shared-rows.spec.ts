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

const END = Date.now() + 60_000;
const LEASE_MS = 10_000;

/** A row that others may change, and how often it is written. */
class Row {
  isShared = true;
  owner = '~a:1';
  expiresAt = END;
  writes = 0;
  wantedMs = 0;
  readonly told: boolean[] = [];
  /** Before the next one is written, somebody else is quicker. */
  rival: (() => void) | undefined;

  readonly table = {
    readSnapshot: (): Promise<RowSnapshot> => {
      const { owner, expiresAt, isShared } = this;
      const times = { sent: performance.now(), remainingMs: expiresAt - Date.now(), wantedMs: this.wantedMs };
      return Promise.resolve({ ...times, owner, expiresAt, firstToken: 1n, last: 1n, isShared });
    },
    swapHolders: (_key: string, seen: HolderColumns, next: HolderUpdate): Promise<boolean> => {
      this.rival?.();
      this.rival = undefined;
      if (seen.owner !== this.owner || seen.expiresAt !== this.expiresAt) return Promise.resolve(false);
      this.writes++;
      this.told.push(next.shouldNotify);
      ({ owner: this.owner, expiresAt: this.expiresAt } = next);
      return Promise.resolve(true);
    },
  } as Partial<LockTable> as LockTable;
}

function joining(owner: string, permits = Infinity): RowChange<boolean> {
  return new RowChange('acquirer', (draft: RowDraft) => {
    const hasRoom = draft.holders.msUntilVacancy(permits) <= 0;
    if (hasRoom) draft.holders = draft.holders.withHolder(owner, permits, LEASE_MS);
    return hasRoom;
  });
}

describe('changes of who shares a key', () => {
  it('are made together, when a process wants many at the same time', async () => {
    const [rows, row] = [new SharedRowUpdater(), new Row()];
    const names = Array.from({ length: 100 }, (_, i) => `owner${i}`);
    const joined = await Promise.all(names.map((name) => rows.update(row.table, 'k', joining(name))));
    expect(joined).toEqual(names.map(() => true));
    expect(row.writes).toBe(2);
    for (const name of names) expect(row.owner).toContain(name);
    await Promise.all(names.map((name) => rows.update(row.table, 'k', createReleaseChange(name))));
    expect([row.writes, row.owner]).toEqual([4, '~']);
  });

  it('are made to the row as it was seen, or not at all', async () => {
    const [rows, row] = [new SharedRowUpdater(), new Row()];
    row.rival = () => (row.owner = `~b:${END}`);
    const change = joining('me');
    await expect(rows.update(row.table, 'k', change)).rejects.toThrow(
      expect.objectContaining({ name: 'OvertakenError' }),
    );
    expect([row.writes, change.conflicts]).toEqual([0, 1]);
    expect(await rows.update(row.table, 'k', change)).toBe(true);
    expect(row.owner).toMatch(/^~b:\d+,me:\d+$/);
  });

  it('are never made to the row of one who holds the key alone', async () => {
    const [rows, row] = [new SharedRowUpdater(), new Row()];
    [row.owner, row.isShared] = ['alone', false];
    await expect(rows.update(row.table, 'k', joining('me'))).rejects.toThrow();
    expect([row.owner, row.writes]).toEqual(['alone', 0]);
  });

  it('give a place that is given back to those who have waited for it, and tell them', async () => {
    const [rows, row] = [new SharedRowUpdater(), new Row()];
    row.owner = `~a:${END}:1`;
    row.wantedMs = 100;
    // The first one is alone in its round.
    const round = [createReleaseChange('nobody'), createReleaseChange('a'), joining('me', 1)].map((change) =>
      rows.update<unknown>(row.table, 'k', change),
    );
    const [, left, hasJoined] = await Promise.all(round);
    expect([left, hasJoined]).toEqual([{ last: 1n, isAwaited: true }, false]);
    expect([row.owner, row.told]).toEqual(['~', [true]]);
  });
});
