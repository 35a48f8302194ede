// Runs the release with storage format 1 and current processes on the same keys.
import { join } from 'node:path';
import { Project } from '../../support/package/project.js';
import { getTarballPath, worksInFirstRelease } from '../../support/package/releases.js';
import {
  COUNTER_SCRIPT,
  runCountersAndReaders,
  expectNoStarvation,
} from '../../support/processes/counter-processes.js';
import { halfInQuickRun, rounds } from '../../support/rounds.js';
import { DEDICATED_BACKEND_NAMES, DEDICATED_BACKENDS } from '../../support/security/dedicated-backends.js';

const READER = 'test/support/processes/reading-counter.child.mjs';

describe('a mixed fleet with release ad8d57a, which has no shared locks', () => {
  let released: Project;
  let present: Project;

  beforeAll(async () => {
    released = await Project.fromTarball(getTarballPath('ad8d57a'));
    present = await Project.fromWorkingTree();
    await released.copy('test/support');
  }, 120_000);
  afterAll(async () => {
    await released.remove();
    await present.remove();
  });

  // In the quick run, released.spec.ts covers the other half of the backends.
  it.each(halfInQuickRun(1, DEDICATED_BACKEND_NAMES).filter(worksInFirstRelease))(
    '%s: two old writers and two present reader-writers lose no update, and no read overlaps a write',
    async (name) => {
      const backend = await DEDICATED_BACKENDS[name]();
      try {
        const oldCounter = join(released.folder, COUNTER_SCRIPT);
        // A process that also reads takes three locks per increment. It increments less often, but gets as many turns.
        const writers = [oldCounter, READER, oldCounter, READER];
        const { turns } = await runCountersAndReaders(backend.url, writers, [], rounds('countingSeconds'), 1);
        expectNoStarvation(turns);
      } finally {
        await backend.stop();
      }
    },
    120_000,
  );
});
