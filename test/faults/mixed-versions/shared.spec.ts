import { join } from 'node:path';
import { STORE_NAMES, STORES } from '../../integration/security/stores.js';
import { COUNTER, countAndRead, expectTurnsForAll } from '../../support/processes/count-together.js';
import { everySecond, rounds } from '../../support/rounds.js';
import { Project } from '../../package/released/project.js';
import { tarballOf, worksInFirstRelease } from '../../package/released/releases.js';

const READER = 'test/support/processes/reading-counter.child.mjs';

describe('a mixed fleet with release ad8d57a, which has no shared locks', () => {
  let released: Project;
  let present: Project;

  beforeAll(async () => {
    released = await Project.ofRelease(tarballOf('ad8d57a'));
    present = await Project.ofPresent();
    await released.copy('test/support');
  }, 120_000);
  afterAll(async () => {
    await released.remove();
    await present.remove();
  });

  // The other half is in released.spec.ts.
  it.each(everySecond(1, STORE_NAMES).filter(worksInFirstRelease))(
    'two of its processes write beside two present ones that read, too: no update is lost, nobody reads meanwhile: %s',
    async (name) => {
      const store = await STORES[name]();
      try {
        const old = join(released.folder, COUNTER);
        // Who reads, too, takes three locks for each count: that makes fewer counts, and no fewer turns.
        const writers = [old, READER, old, READER];
        const { turns } = await countAndRead(store.url, writers, [], rounds('countingSeconds'), 1);
        expectTurnsForAll(turns);
      } finally {
        await store.stop();
      }
    },
    120_000,
  );
});
