import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { FairnessDelay } from '../../../../lib/backends/redis/quorum/fairness-delay.js';

describe('FairnessDelay of the Redis quorum', () => {
  async function getTiming(delay: FairnessDelay, key: string): Promise<'immediate' | 'delayed'> {
    return await Promise.race([
      delay.waitIfDue(key).then(() => 'immediate' as const),
      setImmediate().then(() => 'delayed' as const),
    ]);
  }

  it('pauses after one long hold, or after several consecutive short holds', async () => {
    const delay = new FairnessDelay();
    delay.recordRelease('once', performance.now() - 30);
    const firstReleasedAt = performance.now();
    await delay.waitIfDue('once');
    // A timer can fire up to 1 ms early.
    expect(performance.now() - firstReleasedAt).toBeGreaterThan(2.5);

    const startedAt = performance.now();
    delay.recordRelease('key', startedAt - 14);
    await sleep(14);
    delay.recordRelease('key', startedAt + 1);
    const releasedAt = performance.now();
    await delay.waitIfDue('key');
    expect(performance.now() - releasedAt).toBeGreaterThan(2.5);
    expect(await getTiming(delay, 'key')).toBe('immediate');
  });

  it('does not pause for a new key, a short hold, another key or an earlier release', async () => {
    const delay = new FairnessDelay();
    expect(await getTiming(delay, 'new')).toBe('immediate');
    delay.recordRelease('short', performance.now());
    expect(await getTiming(delay, 'short')).toBe('immediate');
    delay.recordRelease('long', performance.now() - 1_000);
    expect(await getTiming(delay, 'other')).toBe('immediate');
    await sleep(8);
    expect(await getTiming(delay, 'long')).toBe('immediate');
  });
});
