import { PollSchedule } from '../../../../lib/backends/sql/waiting/poll-schedule.js';
import { FALLBACK_POLL_MS } from '../../../../lib/backends/sql/waiting/wait-until-free.js';
import { createSeededRandom } from '../../../support/random.js';

const HELD_MS = 30;
const PROCESSES = 4;
/** How long a wait marker remains after the key has been granted. */
const MARKER_GRACE_MS = 10;

interface Waiter {
  readonly process: number;
  readonly schedule: PollSchedule;
  nextPollAt: number;
}

/** Simulates processes that request one key again right after releasing it. Returns the holders, in order. */
function simulateGrants(count: number): number[] {
  const random = createSeededRandom(1);
  const granted: number[] = [];
  const waiters: Waiter[] = [];
  const wait = (process: number, at: number): unknown =>
    waiters.push({ process, schedule: new PollSchedule(at), nextPollAt: at });
  for (let process = 0; process < PROCESSES; process++) wait(process, process);
  let markerExpiresAt = 0;
  let freeAt = 0;
  while (granted.length < count) {
    const waiter = waiters.reduce((next, other) => (other.nextPollAt < next.nextPollAt ? other : next));
    const now = waiter.nextPollAt;
    if (now >= freeAt) {
      waiters.splice(waiters.indexOf(waiter), 1);
      granted.push(waiter.process);
      markerExpiresAt = Math.min(markerExpiresAt, now + MARKER_GRACE_MS);
      freeAt = now + HELD_MS;
      wait(waiter.process, freeAt + MARKER_GRACE_MS);
    } else {
      const marker = waiter.schedule.marker(now);
      const row = { last: BigInt(granted.length), remainingMs: 1_000, wantedMs: markerExpiresAt - now };
      if (row.wantedMs < marker.refreshBelowMs) markerExpiresAt = now + marker.ttlMs;
      waiter.nextPollAt = now + waiter.schedule.nextDelayMs(row, marker, now) * (0.75 + random() / 2);
    }
  }
  return granted;
}

describe('PollSchedule', () => {
  it('starves no waiter while other processes keep reacquiring the key', () => {
    const holders = simulateGrants(1_000);
    for (let process = 0; process < PROCESSES; process++) {
      const at = holders.flatMap((holder, turn) => (holder === process ? [turn] : []));
      const gaps = [...at, holders.length].map((turn, i) => turn - (at[i - 1] ?? 0));
      expect(Math.max(...gaps)).toBeLessThanOrEqual(4 * PROCESSES);
    }
  });

  it.each([
    [2, [1, 1, 3]],
    [10, [1, 4, 12]],
    [1_000, [1, 8, 24]],
  ])('paces the waiters behind the first by the holds that they have seen: %d ms each', (holdMs, expected) => {
    const delayAfterFourHolds = (waitersAhead: number): number | undefined => {
      const schedule = new PollSchedule(0);
      const poll = (hold: number): number => {
        const row = { last: BigInt(hold), remainingMs: 10_000, wantedMs: 0, waitersAhead };
        return schedule.nextDelayMs(row, schedule.marker(hold * holdMs), hold * holdMs);
      };
      return [0, 1, 2, 3, 4].map(poll).at(-1);
    };
    expect([0, 1, 3].map(delayAfterFourHolds)).toEqual(expected);
  });

  it('polls less often as a hold gets older, but at least every 100 ms during a hold of a few seconds', () => {
    const schedule = new PollSchedule(0);
    const delayAt = (now: number, wantedMs: number): number =>
      schedule.nextDelayMs({ last: 1n, remainingMs: 1_000, wantedMs }, schedule.marker(now), now);
    // The oldest waiter, then the other waiters.
    expect([0, 80, 160, 5_000].map((now) => delayAt(now, 0))).toEqual([1, 10, 20, 50]);
    expect([0, 80, 160, 5_000].map((now) => delayAt(now, 60_000))).toEqual([4, 40, 80, 100]);
    // A very long hold, such as a leader's.
    expect([20_000, 3_600_000].map((now) => delayAt(now, 0))).toEqual([200, 500]);
    expect([20_000, 3_600_000].map((now) => delayAt(now, 1e9))).toEqual([400, FALLBACK_POLL_MS]);
  });
});
