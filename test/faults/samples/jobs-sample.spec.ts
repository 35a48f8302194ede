import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import type { Results } from '../../../sample-app/demos/jobs/result.js';
import { flashSale as npmStart, SALE_BOUND_MS } from '../../support/processes/flash-sale.js';
import { MAX_ATTEMPTS, retryOnStall, TimingFailure } from '../../support/timing/retry-on-stall.js';

/** With the fewest ticks an instance is killed at one, and another one stopped at one. */
const TICKS = 4;
/** Ticks are 4 s apart. A takeover needs the lease (2 s), and each of the two runs needs 0.5 s. */
const SLACK_MS = 1_000;

describe('npm start -- jobs', () => {
  let folder: string;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'jobs-sample-spec-'));
  });

  afterAll(() => rm(folder, { recursive: true, force: true }));

  const jobs = (...args: string[]) => npmStart(folder, ['jobs', ...args]);

  /** On a stalled machine, a tick can take so long that it is merged into the next one. */
  function inTime(): Promise<{ readonly results: Results; readonly stderr: string }> {
    return retryOnStall(async () => {
      const { code, stdout, stderr } = await jobs('--ticks', String(TICKS), '--json');
      // A failure shows what happened.
      expect(code === 0 ? '' : stdout + stderr).toBe('');
      const results = JSON.parse(stdout) as Results;
      expect(results.once).toMatchObject({ lost: 0, repeated: 0 });
      if (results.once.merged > 0)
        throw new TimingFailure('A tick was merged into the next one', { delayMs: SLACK_MS });
      return { results, stderr };
    });
  }

  it(
    "with `once: 'tick'` each tick is done once, whoever dies; not so the other ways",
    async () => {
      const { results, stderr } = await inTime();
      const { unlocked, lockRunDelete, once } = results;
      const each = { ticks: TICKS, doneOnce: TICKS, lost: 0, repeated: 0, merged: 0 };
      expect(once).toEqual({ ...each, takenOver: expect.any(Number) });
      expect(once.takenOver).toBeGreaterThan(0);
      expect(lockRunDelete.doneOnce).toBeLessThan(TICKS);
      // Not every tick: two of the four instances may be dead, and on a busy machine a third one may miss its tick.
      expect(unlocked.repeated).toBeGreaterThanOrEqual(TICKS / 2);
      expect(stderr).toMatch(/instance \d was killed in the middle of tick \d\d:\d\d:\d\d/);
      expect(await readdir(folder)).toEqual([]);
    },
    // Longer than the run may take: what it has said is shown then.
    MAX_ATTEMPTS * SALE_BOUND_MS + 30_000,
  );
});
