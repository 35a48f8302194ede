import { compareAndSwapBackend } from '../../../../lib/backends/compare-and-swap/index.js';
import { parseLockRecord } from '../../../../lib/backends/compare-and-swap/lock.record.js';
import { describeLockBackend } from '../../../../lib/testing/index.js';
import { type ImitationOptions, ImitationStore } from '../../../support/imitation-store.js';
import { createSeededRandom } from '../../../support/random.js';
import { CONCURRENT_RUNNER, SEED, thirdInQuickRun } from '../../../support/rounds.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

const IDLE_TTL_MS = 600_000;

let fixtureCount = 0;

function createFixture(options: ImitationOptions): Parameters<typeof describeLockBackend>[1] {
  return () => {
    const store = new ImitationStore();
    const random = createSeededRandom(SEED + fixtureCount++);
    const countEntries = (): number =>
      [...store.records]
        .filter(([id]) => id.startsWith('lock:'))
        .map(([, { text, writtenAt }]) => parseLockRecord(text, writtenAt))
        .reduce((sum, { holders, waiters }) => sum + holders.length + waiters.length, 0);
    return Promise.resolve({
      open: () => compareAndSwapBackend(store.createAdapter({ ...options, random }), { idleTtl: IDLE_TTL_MS }),
      close: () => Promise.resolve(),
      residue: () => Promise.resolve(countEntries()),
      // Removes each record as if `idleTtl` were 0.
      purge: () =>
        pollUntil('all records are removed', () => {
          for (const [id, { removeAt }] of store.records)
            if (removeAt - IDLE_TTL_MS < store.now) store.records.delete(id);
          return Promise.resolve(store.records.size === 0);
        }),
    });
  };
}

describeLockBackend(
  'compare-and-swap, on an imitation store that delays, loses and duplicates requests and replies',
  createFixture({}),
  CONCURRENT_RUNNER,
);

describeLockBackend(
  'compare-and-swap, on the same imitation store with full replies and a watch',
  createFixture({ hasFullReplies: true, canWatch: true }),
  thirdInQuickRun(0, CONCURRENT_RUNNER),
);
