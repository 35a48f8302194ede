import { randomUUID } from 'node:crypto';
import { setImmediate as turn, setTimeout as pause } from 'node:timers/promises';
import type { Locker } from '../../lib/core/index.js';
import { RedisStage } from '../support/stages/redis.stage.js';

/** Until then the server keeps its answer to itself: the process stands still before it comes. */
const ANSWER_AFTER_MS = 100;

/** A process that stood still has not listened: what the store answered meanwhile is read before anybody calls it silent. */
describe('a process that stood still while the store answered', () => {
  let stage: RedisStage;
  let locker: Locker;
  let key: string;

  beforeAll(async () => {
    stage = await RedisStage.start();
  });
  beforeEach(async () => {
    key = randomUUID();
    locker = stage.locker();
    await locker.using(key, () => Promise.resolve());
  });
  afterEach(() => locker.close());
  afterAll(() => stage.stop());

  const standStill = async (ms: number): Promise<void> => {
    await pause(ANSWER_AFTER_MS / 4);
    // After what has been read, and before timers: where it hurts.
    await turn();
    for (const end = performance.now() + ms; performance.now() < end;);
  };

  test('R14: whose wait is over meanwhile: it has what it was granted', async () => {
    await stage.admin.call('CLIENT', 'PAUSE', String(ANSWER_AFTER_MS), 'ALL');
    const asked = locker.acquire(key, { wait: 2 * ANSWER_AFTER_MS, lease: 60_000 });
    await standStill(15 * ANSWER_AFTER_MS);
    const lease = await asked;
    lease.assertHeld();
    expect(await lease.release()).toEqual({ released: true });
  });

  test('R14: whose wait is over meanwhile, and the key is taken: it is told that, not that the store is silent', async () => {
    const held = await stage.locker().acquire(key, { lease: 60_000 });
    await stage.admin.call('CLIENT', 'PAUSE', String(ANSWER_AFTER_MS), 'ALL');
    const asked = locker.acquire(key, { wait: 2 * ANSWER_AFTER_MS });
    // oxlint-disable-next-line jest/valid-expect -- awaited below
    const refused = expect(asked).rejects.toMatchObject({ code: 'LOCK_TIMEOUT' });
    await standStill(15 * ANSWER_AFTER_MS);
    await refused;
    expect(await held.release()).toEqual({ released: true });
  });
});
