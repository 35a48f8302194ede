import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import type { Results } from '../../../sample-app/demos/jobs/result.js';
import { flashSale as npmStart, SALE_TIMEOUT_MS } from '../../support/processes/flash-sale.js';
import { now, periodSince } from '../../support/timing/period.js';
import { MAX_ATTEMPTS, retryOnStall, TimingFailure } from '../../support/timing/retry-on-stall.js';

/** The minimum number of ticks, which includes one kill and one pause. */
const TICKS = 4;
const TICK_INTERVAL_MS = 4_000;
/** What is left of that interval. A takeover needs the lease (2 s), and each of the two runs needs 0.5 s. */
const SLACK_MS = 1_000;

describe('npm start -- jobs', () => {
  let folder: string;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'jobs-sample-spec-'));
  });

  afterAll(() => rm(folder, { recursive: true, force: true }));

  const runJobsDemo = (...args: string[]) => npmStart(folder, ['jobs', ...args]);

  /** Runs the demo. Retries after a machine stall, which can delay a tick until it is merged into the next one. */
  function runWithRetry(): Promise<{ readonly results: Results; readonly stderr: string }> {
    return retryOnStall(async () => {
      const startedAt = now();
      const { code, stdout, stderr } = await runJobsDemo('--ticks', String(TICKS), '--json');
      // On failure, the diff shows the demo's output.
      expect(code === 0 ? '' : stdout + stderr).toBe('');
      const results = JSON.parse(stdout) as Results;
      expect(results.once).toMatchObject({ lost: 0, repeated: 0 });
      if (results.once.merged > 0)
        throw new TimingFailure('A tick was merged into the next one', {
          delayMs: SLACK_MS,
          during: [periodSince(startedAt)],
          withinMs: TICK_INTERVAL_MS,
        });
      return { results, stderr };
    });
  }

  it(
    "runs each tick exactly once despite kills and pauses with `once: 'tick'`, but not with the baselines",
    async () => {
      const { results, stderr } = await runWithRetry();
      const { unlocked, lockRunDelete, once } = results;
      const expected = { ticks: TICKS, doneOnce: TICKS, lost: 0, repeated: 0, merged: 0 };
      expect(once).toEqual({ ...expected, takenOver: expect.any(Number) });
      expect(once.takenOver).toBeGreaterThan(0);
      expect(lockRunDelete.doneOnce).toBeLessThan(TICKS);
      // Some ticks may run only once: two of the four instances may be down, and on a busy machine a third may miss the
      // tick.
      expect(unlocked.repeated).toBeGreaterThanOrEqual(TICKS / 2);
      expect(stderr).toMatch(/instance \d was killed during tick \d\d:\d\d:\d\d/);
      expect(await readdir(folder)).toEqual([]);
    },
    // Longer than the demo's own timeout, so that a hanging demo fails with its output.
    MAX_ATTEMPTS * SALE_TIMEOUT_MS + 30_000,
  );
});
