// The last release and the present package run in this process, on one memory backend. The tests raise the number of
// heartbeat slots themselves, instead of starting a large fleet.
import { jest } from '@jest/globals';
import { MemoryBackend } from '../../../lib/backends/memory/memory.backend.js';
import type { Locker } from '../../../lib/core/index.js';
import { allowWarnings } from '../../support/allow-warnings.js';
import { pollUntil } from '../../support/timing/poll-until.js';
import { DIRECTIONS, type Version } from './fleet/fleet.js';
import { loadPresent, useReleaseLoader } from './fleet/load-package.js';

// Both versions notice the other copy of the package in this process.
allowWarnings(/^NESTJS_LOCKED_COPIES /);

const COUNT_KEY = 'nestjs-locked#heartbeats';
const LOOKUP_KEY = 'nestjs-locked#lookup';

describe('heartbeat slots in a mixed fleet', () => {
  const loaders = { released: useReleaseLoader(), present: loadPresent };
  const lockers: Locker[] = [];
  let backend: MemoryBackend;

  beforeEach(() => {
    backend = new MemoryBackend();
  });
  afterEach(() => Promise.all(lockers.splice(0).map((locker) => locker.close({ drain: 0 }))));

  async function createLocker(version: Version, log: string[] = []): Promise<Locker> {
    const core = await loaders[version]('core');
    const locker = new core.Locker(backend, { logger: { warn: (line) => void log.push(line) } });
    lockers.push(locker);
    return locker;
  }

  const readMark = async (key: string): Promise<string | undefined> => (await backend.marks.read(key)).text;
  const setMark = async (key: string, text: string): Promise<void> =>
    expect(await backend.marks.replace(key, await readMark(key), text)).toBe(true);
  const untilVisible = (observer: Locker, key: string): Promise<void> =>
    pollUntil(`the holder of ${key} is visible`, async () => (await observer.inspect(key)).holders.length > 0);

  it.each(DIRECTIONS)('are lowered by a %s process, and raised again by a %s process', async (first, second) => {
    const [observer, holder] = [await createLocker(first), await createLocker(second)];
    await setMark(COUNT_KEY, '64');
    await observer.list();
    await pollUntil('the number has fallen', async () => (await readMark(COUNT_KEY)) === '4');

    // The holder has to claim a slot beyond the first four.
    for (let slot = 0; slot < 4; slot++) await setMark(`nestjs-locked#heartbeat.${slot}`, '{"v":2}');
    const lease = await holder.acquire('order');
    await untilVisible(observer, 'order');
    expect(await readMark(COUNT_KEY)).toBe('8');
    await lease.release();
  });

  it.each(DIRECTIONS)(
    'are read for a log line by a %s process, but then not by a %s process',
    async (first, second) => {
      const logs: Record<Version, string[]> = { released: [], present: [] };
      const waiters = {
        released: await createLocker('released', logs.released),
        present: await createLocker('present', logs.present),
      };
      const holder = await createLocker(second);
      const lease = await holder.acquire('order');
      await untilVisible(holder, 'order');
      await pollUntil('the holder has claimed a slot', async () => (await readMark(COUNT_KEY)) !== undefined);
      const read = jest.spyOn(backend.marks, 'read');

      const countSlotsRead = async (version: Version): Promise<number> => {
        // With this many slots, the lookup mark lasts for 41 s.
        await setMark(COUNT_KEY, '4096');
        read.mockClear();
        await expect(waiters[version].acquire('order', { wait: '20ms' })).rejects.toMatchObject({
          code: 'LOCK_TIMEOUT',
        });
        await pollUntil('the timeout is logged', async () => logs[version].length > 0);
        return new Set(read.mock.calls.map(([key]) => key)).size;
      };
      expect(await countSlotsRead(first)).toBeGreaterThan(4_000);
      expect(await readMark(LOOKUP_KEY)).toBeDefined();
      await waiters[first].close();
      expect(await countSlotsRead(second)).toBeLessThan(10);
      await lease.release();
    },
  );
});
