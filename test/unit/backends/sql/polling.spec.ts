import { PollSchedule } from '../../../../lib/backends/sql/waiting/poll-schedule.js';
import { seeded } from '../../../support/random.js';

const HELD_MS = 30;
const PROCESSES = 4;
/** How long a word of waiting outlives the release that answered it. */
const ECHO_MS = 10;

interface Waiter {
  readonly process: number;
  readonly polling: PollSchedule;
  looksAt: number;
}

/** Processes that all want one key again as soon as they have given it back; returns who had it, in order. */
function turns(count: number): number[] {
  const random = seeded(1);
  const granted: number[] = [];
  const waiters: Waiter[] = [];
  const wait = (process: number, at: number): unknown =>
    waiters.push({ process, polling: new PollSchedule(at), looksAt: at });
  for (let process = 0; process < PROCESSES; process++) wait(process, process);
  let wantedUntil = 0;
  let freeAt = 0;
  while (granted.length < count) {
    const waiter = waiters.reduce((next, other) => (other.looksAt < next.looksAt ? other : next));
    const now = waiter.looksAt;
    if (now >= freeAt) {
      waiters.splice(waiters.indexOf(waiter), 1);
      granted.push(waiter.process);
      wantedUntil = Math.min(wantedUntil, now + ECHO_MS);
      freeAt = now + HELD_MS;
      wait(waiter.process, freeAt + ECHO_MS);
    } else {
      const word = waiter.polling.marker(now);
      const row = { last: BigInt(granted.length), remainingMs: 1_000, wantedMs: wantedUntil - now };
      if (row.wantedMs < word.refreshBelowMs) wantedUntil = now + word.ttlMs;
      waiter.looksAt = now + waiter.polling.nextDelayMs(row, word, now) * (0.75 + random() / 2);
    }
  }
  return granted;
}

describe('polling', () => {
  it('lets nobody wait for many turns while others come back', () => {
    const had = turns(1_000);
    for (let process = 0; process < PROCESSES; process++) {
      const at = had.flatMap((who, turn) => (who === process ? [turn] : []));
      const passedOver = [...at, had.length].map((turn, i) => turn - (at[i - 1] ?? 0));
      expect(Math.max(...passedOver)).toBeLessThanOrEqual(4 * PROCESSES);
    }
  });

  it('looks the less often the longer a hold lasts, and every 100 ms at least while it is one of seconds', () => {
    const polling = new PollSchedule(0);
    const pace = (now: number, wantedMs: number): number =>
      polling.nextDelayMs({ last: 1n, remainingMs: 1_000, wantedMs }, polling.marker(now), now);
    // Who has waited longest, and then the others.
    expect([0, 80, 160, 5_000].map((now) => pace(now, 0))).toEqual([1, 10, 20, 50]);
    expect([0, 80, 160, 5_000].map((now) => pace(now, 60_000))).toEqual([4, 40, 80, 100]);
    // A leader's.
    expect([20_000, 3_600_000].map((now) => pace(now, 0))).toEqual([200, 1_000]);
    expect([20_000, 3_600_000].map((now) => pace(now, 1e9))).toEqual([400, 2_000]);
  });
});
