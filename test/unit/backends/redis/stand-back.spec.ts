import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { FairnessDelay } from '../../../../lib/backends/redis/quorum/fairness-delay.js';

describe('standing back from a key', () => {
  async function passes(standBack: FairnessDelay, key: string): Promise<'at once' | 'later'> {
    return await Promise.race([
      standBack.waitIfDue(key).then(() => 'at once' as const),
      setImmediate().then(() => 'later' as const),
    ]);
  }

  it('lets others try after the process has had the key for a while, in one go or in several', async () => {
    const standBack = new FairnessDelay();
    standBack.recordRelease('once', performance.now() - 30);
    const onceAt = performance.now();
    await standBack.waitIfDue('once');
    // A timer may fire within the ms before it is due.
    expect(performance.now() - onceAt).toBeGreaterThan(2.5);

    const began = performance.now();
    standBack.recordRelease('key', began - 14);
    await sleep(14);
    standBack.recordRelease('key', began + 1);
    const releasedAt = performance.now();
    await standBack.waitIfDue('key');
    expect(performance.now() - releasedAt).toBeGreaterThan(2.5);
    expect(await passes(standBack, 'key')).toBe('at once');
  });

  it('costs nothing else', async () => {
    const standBack = new FairnessDelay();
    expect(await passes(standBack, 'new')).toBe('at once');
    standBack.recordRelease('short', performance.now());
    expect(await passes(standBack, 'short')).toBe('at once');
    standBack.recordRelease('long', performance.now() - 1_000);
    expect(await passes(standBack, 'other')).toBe('at once');
    await sleep(8);
    expect(await passes(standBack, 'long')).toBe('at once');
  });
});
