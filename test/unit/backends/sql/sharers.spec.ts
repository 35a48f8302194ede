import type { RowSnapshot } from '../../../../lib/backends/sql/table/lock-table.js';
import {
  blockedForMs,
  encodeFirstHolder,
  SharedHolderList,
} from '../../../../lib/backends/sql/shared-locks/shared-holder-list.js';

const NOW = 1_700_000_000_000;
const LEASE_MS = 10_000;

/** As a row tells it at this time. */
function seen(owner: string, expiresAt: number, now = NOW, wantedMs = 0): RowSnapshot {
  const token = { firstToken: 1n, last: 1n };
  return {
    ...token,
    ...{ sent: 0, owner, expiresAt, wantedMs, isWriterWaiting: wantedMs > 0 },
    ...{ remainingMs: expiresAt - now, isShared: owner.startsWith('~') },
  };
}

function open(...row: Parameters<typeof seen>): SharedHolderList {
  return SharedHolderList.fromRow(seen(...row));
}

describe('those who share a key', () => {
  it('are all in one text, each with an end and a say of its own', () => {
    const one = open(encodeFirstHolder('a', 3), NOW + 500);
    expect(one.remainingMs('a')).toBe(500);
    const { owner, expiresAt } = one.withHolder('b', Infinity, LEASE_MS).columns;
    expect(owner).toBe(`~a:${NOW + 500}:3,b:${NOW + LEASE_MS}`);
    expect(expiresAt).toBe(NOW + LEASE_MS);

    const both = open(owner, expiresAt, NOW + 100);
    expect([both.remainingMs('a'), both.remainingMs('b'), both.remainingMs('c')]).toEqual([400, 9_900, undefined]);
    expect([both.limit(Infinity), both.limit(2)]).toEqual([3, 2]);
    expect(open(owner, expiresAt, NOW + 500).remainingMs('a')).toBeUndefined();
    expect(both.withRenewal('a', LEASE_MS).columns).toEqual({
      owner: `~a:${NOW + 100 + LEASE_MS}:3,b:${NOW + LEASE_MS}`,
      expiresAt: NOW + 100 + LEASE_MS,
    });
  });

  it('leave a place that may be kept for a while', () => {
    const sharers = open(`~a:${NOW + 500}:2,b:${NOW + LEASE_MS}:2`, NOW + LEASE_MS);
    expect([sharers.msUntilVacancy(2), sharers.msUntilVacancy(3)]).toEqual([500, 500]);
    expect(sharers.withRelease('b', 0).columns).toEqual({ owner: `~a:${NOW + 500}:2`, expiresAt: NOW + 500 });
    const kept = sharers.withRelease('b', 700);
    expect(kept.columns).toEqual({ owner: `~a:${NOW + 500}:2,:${NOW + 700}:2`, expiresAt: NOW + 700 });
    expect([kept.isReleased, kept.withRelease('a', 0).isReleased, kept.msUntilVacancy(2)]).toEqual([false, true, 500]);
    expect(open(`~a:${NOW + 500}:2`, NOW + 500).withRelease('a', 0).columns).toEqual({ owner: '~', expiresAt: 0 });
  });

  it('let nobody join while somebody waits for the key alone', () => {
    const closed = (...row: Parameters<typeof seen>): number => blockedForMs(seen(...row), open(...row), Infinity, 0);
    expect(closed('~a', NOW + 500)).toBeLessThanOrEqual(0);
    expect(closed('~a', NOW + 500, NOW, 1_000)).toBe(1_000);
    // Nor when all of them have just left.
    expect(closed('~', 0, NOW, 1_000)).toBe(1_000);
    expect(closed('one', NOW + 500)).toBe(500);
  });

  it('let all join who come together with the first of them, whoever waits', () => {
    const wanted = seen('~a', NOW + 500, NOW, 1_000);
    const closed = (sharedMs: number): number => {
      const row = { ...wanted, sent: performance.now(), firstToken: BigInt(NOW - sharedMs) * 1_000n };
      return blockedForMs(row, SharedHolderList.fromRow(row), Infinity, 0);
    };
    expect(closed(5)).toBeLessThanOrEqual(0);
    expect(closed(100)).toBe(1_000);
    // Somebody has set the clock back.
    expect(closed(-5_000)).toBe(1_000);
  });
});
