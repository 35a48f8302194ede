import { Locker } from '../../../lib/core/index.js';
import { FaultyBackend } from '../../support/core/faulty-backend.js';
import { Fixture } from '../../support/core/fixture.js';

describe('two processes that contend for one key', () => {
  /** Runs `workers` loops that acquire the key again as soon as they release it, until the monotonic time `until`. */
  async function saturate(
    fixture: Fixture,
    locker: Locker,
    workers: number,
    until: number,
    onGranted: () => void,
  ): Promise<void> {
    const worker = async (): Promise<void> => {
      while (fixture.clock.mono() < until) {
        await locker.using('k', { wait: '1h' }, async () => {
          onGranted();
          await new Promise<void>((resolve) => fixture.clock.setTimer(resolve, 1));
        });
      }
    };
    await Promise.all(Array.from({ length: workers }, worker));
  }

  test('100 callers in one process leave a single caller in another at least one grant per second', async () => {
    const fixture = new Fixture();
    const remoteBackend = new FaultyBackend(fixture.clock, fixture.real);
    const counts = { local: 0, remote: 0 };
    const until = 10_000;
    const all = Promise.all([
      saturate(fixture, fixture.locker, 100, until, () => counts.local++),
      saturate(fixture, new Locker(remoteBackend, { clock: fixture.clock }), 1, until, () => counts.remote++),
    ]);
    await fixture.clock.advance(until + 2_000);
    await all;
    expect(counts.remote).toBeGreaterThanOrEqual(10);
    expect(counts.local).toBeGreaterThan(2_000);
  });
});
