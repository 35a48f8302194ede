import { OverflowWaiters } from '../../../../lib/backends/sql/mysql/overflow-waiters.js';
import { MAX_LENGTH_TO_JOIN } from '../../../../lib/backends/sql/mysql/owner-column.js';

const FULL_QUEUE = { ownerLength: MAX_LENGTH_TO_JOIN + 1, wantedMs: -1, beforeMs: 100, afterMs: 101 };
const NO_MARKER = { ...FULL_QUEUE, overflowMs: -1 };
const OLDER_MARKER = { ...FULL_QUEUE, overflowMs: 500 };
const YOUNGER_MARKER = { ...FULL_QUEUE, overflowMs: 10 };

describe('a waiter outside a full MySQL queue', () => {
  it('writes no wait marker while older waiters join one after another', () => {
    const waiters = new OverflowWaiters();
    for (let joined = 0; joined < 20; joined++) {
      expect(waiters.nextStep('owner', OLDER_MARKER)).toBe('waitBehind');
      expect(waiters.nextStep('owner', NO_MARKER)).toBe('writeOverflowMarker');
    }
  });

  it('writes its marker again whenever it is the oldest and the marker is missing or younger', () => {
    const waiters = new OverflowWaiters();
    for (let missing = 0; missing < 20; missing++) {
      expect(waiters.nextStep('owner', NO_MARKER)).toBe('writeOverflowMarker');
      expect(waiters.nextStep('owner', YOUNGER_MARKER)).toBe('writeOverflowMarker');
    }
  });

  it('refreshes a live wait marker instead', () => {
    expect(new OverflowWaiters().nextStep('owner', { ...NO_MARKER, wantedMs: 1_000 })).toBe('writeWaitMarker');
  });
});
