import { basePollIntervalMs } from '../../../../lib/backends/sql/waiting/poll-schedule.js';
import { FairnessDelay } from '../../../../lib/backends/sql/waiting/fairness-delay.js';

const LAST = 7n;

describe('standing back from a row', () => {
  async function standBack(heldMs: number, lastSeen: bigint): Promise<{ readonly ms: number; readonly looks: number }> {
    const standBack = new FairnessDelay();
    standBack.start('key', LAST, heldMs, 0);
    const began = performance.now();
    let looks = 0;
    const look = () => (looks++, { last: lastSeen, remainingMs: 0, wantedMs: 0 });
    await standBack.wait('key', look, new AbortController().signal);
    expect(standBack.has('key')).toBe(false);
    return { ms: performance.now() - began, looks };
  }

  it('lasts until the first of those who wait has looked, which takes longer after a long hold', async () => {
    expect((await standBack(2_000, LAST)).ms).toBeGreaterThanOrEqual(0.75 * basePollIntervalMs(2_000));
  });

  it('ends when somebody has had the key', async () => {
    expect((await standBack(2_000, LAST + 1n)).looks).toBe(1);
  });
});
