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

  // The other half is in shared.spec.ts.
  it.each(everySecond(0, STORE_NAMES).filter(worksInFirstRelease))(
    'two of its processes share keys with two present ones: no update is lost, tokens grow, all get their turns: %s',
    async (name) => {
      await released.copy('test/support');
      const store = await STORES[name]();
      try {
        const old = join(released.folder, COUNTER);
        const shares = await countTogether(store.url, [old, COUNTER, old, COUNTER], rounds('countingSeconds'));
        expectTurnsForAll(shares);
      } finally {
        await store.stop();
      }
    },
    120_000,
  );
});
