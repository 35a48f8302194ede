import type { RowSnapshot } from '../../../../lib/backends/sql/table/lock-table.js';
import {
  blockedForMs,
  encodeFirstHolder,
  remainingYieldMs,
  SharedHolderList,
} from '../../../../lib/backends/sql/shared-locks/shared-holder-list.js';
import { systemClock } from '../../../../lib/core/time/clock.js';

const NOW = 1_700_000_000_000;
const LEASE_MS = 10_000;

/** The snapshot of a row that is read at time `now`. */
function createSnapshot(owner: string, expiresAt: number, now = NOW, wantedMs = 0): RowSnapshot {
  const token = { firstToken: 1n, last: 1n };
  return {
    ...token,
    ...{ sent: 0, owner, expiresAt, wantedMs, isWriterWaiting: wantedMs > 0 },
    ...{ remainingMs: expiresAt - now, isShared: owner.startsWith('~') },
  };
}

function parseHolders(...row: Parameters<typeof createSnapshot>): SharedHolderList {
  return SharedHolderList.fromRow(createSnapshot(...row));
}

describe('SharedHolderList', () => {
  it('encodes all holders in one string, each with its own expiry and permit limit', () => {
    const single = parseHolders(encodeFirstHolder('a', 3), NOW + 500);
    expect(single.remainingMs('a')).toBe(500);
    const { owner, expiresAt } = single.withHolder('b', Infinity, LEASE_MS).columns;
    expect(owner).toBe(`~a:${NOW + 500}:3,b:${NOW + LEASE_MS}`);
    expect(expiresAt).toBe(NOW + LEASE_MS);

    const both = parseHolders(owner, expiresAt, NOW + 100);
    expect([both.remainingMs('a'), both.remainingMs('b'), both.remainingMs('c')]).toEqual([400, 9_900, undefined]);
    expect([both.limit(Infinity), both.limit(2)]).toEqual([3, 2]);
    expect(parseHolders(owner, expiresAt, NOW + 500).remainingMs('a')).toBeUndefined();
    expect(both.withRenewal('a', LEASE_MS).columns).toEqual({
      owner: `~a:${NOW + 100 + LEASE_MS}:3,b:${NOW + LEASE_MS}`,
      expiresAt: NOW + 100 + LEASE_MS,
    });
  });

  it('frees a released permit, or keeps it reserved for the given time', () => {
    const holders = parseHolders(`~a:${NOW + 500}:2,b:${NOW + LEASE_MS}:2`, NOW + LEASE_MS);
    expect([holders.msUntilVacancy(2), holders.msUntilVacancy(3)]).toEqual([500, 500]);
    expect(holders.withRelease('b', 0).columns).toEqual({ owner: `~a:${NOW + 500}:2`, expiresAt: NOW + 500 });
    const kept = holders.withRelease('b', 700);
    expect(kept.columns).toEqual({ owner: `~a:${NOW + 500}:2,:${NOW + 700}:2`, expiresAt: NOW + 700 });
    expect([kept.isReleased, kept.withRelease('a', 0).isReleased, kept.msUntilVacancy(2)]).toEqual([false, true, 500]);
    expect(parseHolders(`~a:${NOW + 500}:2`, NOW + 500).withRelease('a', 0).columns).toEqual({
      owner: '~',
      expiresAt: 0,
    });
  });

  it('blocks new holders while a writer is waiting or holds the key', () => {
    const blockedMs = (...row: Parameters<typeof createSnapshot>): number =>
      blockedForMs(createSnapshot(...row), parseHolders(...row), Infinity, 0);
    expect(blockedMs('~a', NOW + 500)).toBeLessThanOrEqual(0);
    expect(blockedMs('~a', NOW + 500, NOW, 1_000)).toBe(1_000);
    // This applies even if the last shared holder has just left.
    expect(blockedMs('~', 0, NOW, 1_000)).toBe(1_000);
    expect(blockedMs('one', NOW + 500)).toBe(500);
  });

  it('admits holders that arrive right after the first one, even while a writer is waiting', () => {
    const withWaitingWriter = createSnapshot('~a', NOW + 500, NOW, 1_000);
    const blockedMs = (holdAgeMs: number): number => {
      const row = { ...withWaitingWriter, sent: performance.now(), firstToken: BigInt(NOW - holdAgeMs) * 1_000n };
      return blockedForMs(row, SharedHolderList.fromRow(row), Infinity, 0);
    };
    expect(blockedMs(5)).toBeLessThanOrEqual(0);
    expect(blockedMs(100)).toBe(1_000);
    // The clock was set back.
    expect(blockedMs(-5_000)).toBe(1_000);
  });
});

describe('remainingYieldMs()', () => {
  it('lets a reader yield to writers for the first 100 ms of its wait', () => {
    const since = systemClock.mono() - 30;
    const remainingMs = remainingYieldMs(since);
    expect(Math.floor(remainingMs)).toBeLessThanOrEqual(70);
    expect(remainingMs).toBeGreaterThanOrEqual(since + 100 - systemClock.mono());
  });
});
