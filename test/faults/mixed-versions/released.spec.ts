import { join } from 'node:path';
import { STORE_NAMES, STORES } from '../../integration/security/stores.js';
import { COUNTER, countTogether, expectTurnsForAll } from '../../support/processes/count-together.js';
import { everySecond, rounds } from '../../support/rounds.js';
import { Project } from '../../package/released/project.js';
import { tarballOf, worksInFirstRelease } from '../../package/released/releases.js';

describe('a mixed fleet with release ad8d57a', () => {
  let released: Project;
  let present: Project;

  beforeAll(async () => {
    released = await Project.ofRelease(tarballOf('ad8d57a'));
    present = await Project.ofPresent();
  }, 120_000);
  afterAll(async () => {
    await released.remove();
    await present.remove();
  });

  // In the quick run, shared.spec.ts covers the other half of the backends.
  it.each(everySecond(0, STORE_NAMES).filter(worksInFirstRelease))(
    '%s: two old and two present processes lose no update, get increasing tokens, and all get turns',
    async (name) => {
      await released.copy('test/support');
      const backend = await STORES[name]();
      try {
        const oldCounter = join(released.folder, COUNTER);
        const shares = await countTogether(
          backend.url,
          [oldCounter, COUNTER, oldCounter, COUNTER],
          rounds('countingSeconds'),
        );
        expectTurnsForAll(shares);
      } finally {
        await backend.stop();
      }
    },
    120_000,
  );
});
