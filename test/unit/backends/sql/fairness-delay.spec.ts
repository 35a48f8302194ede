import { basePollIntervalMs } from '../../../../lib/backends/sql/waiting/poll-schedule.js';
import { FairnessDelay } from '../../../../lib/backends/sql/waiting/fairness-delay.js';

const LAST_TOKEN = 7n;

describe('FairnessDelay of the SQL backends', () => {
  async function measureDelay(
    heldMs: number,
    lastSeen: bigint,
  ): Promise<{ readonly ms: number; readonly polls: number }> {
    const delay = new FairnessDelay();
    delay.start('key', LAST_TOKEN, heldMs, 0);
    const startedAt = performance.now();
    let polls = 0;
    const poll = () => (polls++, { last: lastSeen, remainingMs: 0, wantedMs: 0 });
    await delay.wait('key', poll, new AbortController().signal);
    expect(delay.has('key')).toBe(false);
    return { ms: performance.now() - startedAt, polls };
  }

  it("lasts for the oldest waiter's poll interval, which is longer after a long hold", async () => {
    expect((await measureDelay(2_000, LAST_TOKEN)).ms).toBeGreaterThanOrEqual(0.75 * basePollIntervalMs(2_000));
  });

  it('ends once another process has acquired the key', async () => {
    expect((await measureDelay(2_000, LAST_TOKEN + 1n)).polls).toBe(1);
  });
});
