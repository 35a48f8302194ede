import { jest } from '@jest/globals';
import { FairnessDelay } from '../../../../lib/backends/redis/quorum/fairness-delay.js';

describe('FairnessDelay of the Redis quorum', () => {
  beforeEach(() => jest.useFakeTimers());
  afterEach(() => jest.useRealTimers());

  async function measurePauseMs(delay: FairnessDelay, key: string): Promise<number> {
    const startedAt = performance.now();
    const pauseMs = delay.waitIfDue(key).then(() => performance.now() - startedAt);
    await jest.runAllTimersAsync();
    return await pauseMs;
  }

  it('pauses after one long hold, or after several consecutive short holds', async () => {
    const delay = new FairnessDelay();
    delay.recordRelease('once', performance.now() - 30);
    expect(await measurePauseMs(delay, 'once')).toBeGreaterThanOrEqual(4);

    const startedAt = performance.now();
    delay.recordRelease('key', startedAt - 14);
    jest.advanceTimersByTime(14);
    delay.recordRelease('key', startedAt + 1);
    expect(await measurePauseMs(delay, 'key')).toBeGreaterThanOrEqual(4);
    expect(await measurePauseMs(delay, 'key')).toBe(0);
  });

  it('does not pause for a new key, a short hold, another key or an earlier release', async () => {
    const delay = new FairnessDelay();
    expect(await measurePauseMs(delay, 'new')).toBe(0);
    delay.recordRelease('short', performance.now());
    expect(await measurePauseMs(delay, 'short')).toBe(0);
    delay.recordRelease('long', performance.now() - 1_000);
    expect(await measurePauseMs(delay, 'other')).toBe(0);
    jest.advanceTimersByTime(8);
    expect(await measurePauseMs(delay, 'long')).toBe(0);
  });
});
