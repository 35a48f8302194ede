// Runs the release with storage format 1 and current processes on the same keys.
import { join } from 'node:path';
import { Project } from '../../support/package/project.js';
import { getTarballPath, worksInFirstRelease } from '../../support/package/releases.js';
import { COUNTER_SCRIPT, runCounterProcesses, expectNoStarvation } from '../../support/processes/counter-processes.js';
import { halfInQuickRun, rounds } from '../../support/rounds.js';
import { DEDICATED_BACKEND_NAMES, DEDICATED_BACKENDS } from '../../support/security/dedicated-backends.js';

describe('a mixed fleet with release ad8d57a', () => {
  let released: Project;
  let present: Project;

  beforeAll(async () => {
    released = await Project.fromTarball(getTarballPath('ad8d57a'));
    present = await Project.fromWorkingTree();
  }, 120_000);
  afterAll(async () => {
    await released.remove();
    await present.remove();
  });

  // In the quick run, shared.spec.ts covers the other half of the backends.
  it.each(halfInQuickRun(0, DEDICATED_BACKEND_NAMES).filter(worksInFirstRelease))(
    '%s: two old and two present processes lose no update, get increasing tokens, and all get turns',
    async (name) => {
      await released.copy('test/support');
      const backend = await DEDICATED_BACKENDS[name]();
      try {
        const oldCounter = join(released.folder, COUNTER_SCRIPT);
        const shares = await runCounterProcesses(
          backend.url,
          [oldCounter, COUNTER_SCRIPT, oldCounter, COUNTER_SCRIPT],
          rounds('countingSeconds'),
        );
        expectNoStarvation(shares);
      } finally {
        await backend.stop();
      }
    },
    120_000,
  );
});
