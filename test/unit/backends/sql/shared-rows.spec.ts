import type { Holders, LockTable, NextHolders, Standing } from '../../../../lib/backends/sql/table/lock-table.js';
import { Change, type Draft, SharedRows } from '../../../../lib/backends/sql/shared-locks/shared-rows.js';
import { leaving } from '../../../../lib/backends/sql/shared-locks/share.hold.js';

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
    survey: (): Promise<Standing> => {
      const { owner, expiresAt, isShared } = this;
      const times = { sent: performance.now(), remainingMs: expiresAt - Date.now(), wantedMs: this.wantedMs };
      return Promise.resolve({ ...times, owner, expiresAt, firstToken: 1n, last: 1n, isShared });
    },
    swap: (_key: string, seen: Holders, next: NextHolders): Promise<boolean> => {
      this.rival?.();
      this.rival = undefined;
      if (seen.owner !== this.owner || seen.expiresAt !== this.expiresAt) return Promise.resolve(false);
      this.writes++;
      this.told.push(next.isTold);
      ({ owner: this.owner, expiresAt: this.expiresAt } = next);
      return Promise.resolve(true);
    },
  } as Partial<LockTable> as LockTable;
}

function joining(owner: string, permits = Infinity): Change<boolean> {
  return new Change('seeker', (draft: Draft) => {
    const hasRoom = draft.sharers.fullMs(permits) <= 0;
    if (hasRoom) draft.sharers = draft.sharers.joined(owner, permits, LEASE_MS);
    return hasRoom;
  });
}

describe('changes of who shares a key', () => {
  it('are made together, when a process wants many at the same time', async () => {
    const [rows, row] = [new SharedRows(), new Row()];
    const names = Array.from({ length: 100 }, (_, i) => `owner${i}`);
    const joined = await Promise.all(names.map((name) => rows.change(row.table, 'k', joining(name))));
    expect(joined).toEqual(names.map(() => true));
    expect(row.writes).toBe(2);
    for (const name of names) expect(row.owner).toContain(name);
    await Promise.all(names.map((name) => rows.change(row.table, 'k', leaving(name))));
    expect([row.writes, row.owner]).toEqual([4, '~']);
  });

  it('are made to the row as it was seen, or not at all', async () => {
    const [rows, row] = [new SharedRows(), new Row()];
    row.rival = () => (row.owner = `~b:${END}`);
    const change = joining('me');
    await expect(rows.change(row.table, 'k', change)).rejects.toThrow(
      expect.objectContaining({ name: 'OvertakenError' }),
    );
    expect([row.writes, change.lost]).toEqual([0, 1]);
    expect(await rows.change(row.table, 'k', change)).toBe(true);
    expect(row.owner).toMatch(/^~b:\d+,me:\d+$/);
  });

  it('are never made to the row of one who holds the key alone', async () => {
    const [rows, row] = [new SharedRows(), new Row()];
    [row.owner, row.isShared] = ['alone', false];
    await expect(rows.change(row.table, 'k', joining('me'))).rejects.toThrow();
    expect([row.owner, row.writes]).toEqual(['alone', 0]);
  });

  it('give a place that is given back to those who have waited for it, and tell them', async () => {
    const [rows, row] = [new SharedRows(), new Row()];
    row.owner = `~a:${END}:1`;
    row.wantedMs = 100;
    // The first one is alone in its round.
    const round = [leaving('nobody'), leaving('a'), joining('me', 1)].map((change) =>
      rows.change<unknown>(row.table, 'k', change),
    );
    const [, left, hasJoined] = await Promise.all(round);
    expect([left, hasJoined]).toEqual([{ last: 1n, isAwaited: true }, false]);
    expect([row.owner, row.told]).toEqual(['~', [true]]);
  });
});
