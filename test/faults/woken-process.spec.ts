import { randomUUID } from 'node:crypto';
import { setImmediate, setTimeout as pause } from 'node:timers/promises';
import type { Locker } from '../../lib/core/index.js';
import { RedisFixture } from '../support/fixtures/redis.fixture.js';

/** How long the server delays its reply, so that the process is blocked before the reply arrives. */
const REPLY_DELAY_MS = 100;

/** After a pause, a process must read the replies that arrived during the pause before it reports a backend timeout. */
describe('a process that was blocked while the backend replied', () => {
  let fixture: RedisFixture;
  let locker: Locker;
  let key: string;

  beforeAll(async () => {
    fixture = await RedisFixture.start();
  });
  beforeEach(async () => {
    key = randomUUID();
    locker = fixture.locker();
    await locker.using(key, () => Promise.resolve());
  });
  afterEach(() => locker.close());
  afterAll(() => fixture.stop());

  const blockEventLoop = async (ms: number): Promise<void> => {
    await pause(REPLY_DELAY_MS / 4);
    // Block after the I/O phase and before the timers phase. This is the worst case: timeouts fire before the reply is
    // read.
    await setImmediate();
    for (const end = performance.now() + ms; performance.now() < end;);
  };

  test('receives its grant although the wait timeout passed during the pause', async () => {
    await fixture.admin.call('CLIENT', 'PAUSE', String(REPLY_DELAY_MS), 'ALL');
    const acquiring = locker.acquire(key, { wait: 2 * REPLY_DELAY_MS, lease: 60_000 });
    await blockEventLoop(15 * REPLY_DELAY_MS);
    const lease = await acquiring;
    lease.assertHeld();
    expect(await lease.release()).toEqual({ released: true });
  });

  test('reports a wait timeout for a busy key, not an unresponsive backend', async () => {
    const held = await fixture.locker().acquire(key, { lease: 60_000 });
    await fixture.admin.call('CLIENT', 'PAUSE', String(REPLY_DELAY_MS), 'ALL');
    const acquiring = locker.acquire(key, { wait: 2 * REPLY_DELAY_MS });
    // oxlint-disable-next-line jest/valid-expect -- awaited below
    const timedOut = expect(acquiring).rejects.toMatchObject({ code: 'LOCK_TIMEOUT' });
    await blockEventLoop(15 * REPLY_DELAY_MS);
    await timedOut;
    expect(await held.release()).toEqual({ released: true });
  });
});
