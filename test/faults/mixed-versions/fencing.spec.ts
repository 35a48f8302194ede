// A release and the present package fence each other through one fence table, as in a rolling deployment. Both run in
// this process, each with its own connections to a real server.
import { allowWarnings } from '../../support/allow-warnings.js';
import { listReleasesFrom, PREVIOUS_RELEASE, type Release } from '../../support/package/releases.js';
import { halfInQuickRun, oneInQuickRun } from '../../support/rounds.js';
import { Application, type Method, METHODS } from './fencing/application.js';
import { Database } from './fencing/database.js';
import { describeFences } from './fencing/describe-fences.js';
import { Writer } from './fencing/writer.js';
import { DIRECTIONS, type Version } from './fleet/fleet.js';
import { createReleaseLoader, loadPresent } from './fleet/load-package.js';
import { useRelease } from './fleet/use-release.js';

// From ad8be29 on, a release notices the other copy of the package in this process.
allowWarnings(/^NESTJS_LOCKED_COPIES /);

/**
 * The previous release meets every present method with each of its own. An older release has one round, in which each of
 * its methods meets one present method. A quick run takes one of those pairings.
 */
function listPairings(release: Release, index: number): readonly Record<Version, Method>[] {
  if (release === PREVIOUS_RELEASE)
    return METHODS.flatMap((released) => METHODS.map((present) => ({ released, present })));
  const methods: readonly Method[] = release === '8c7f4f6' ? ['TypeORM'] : METHODS;
  const round = methods.map((released, i) => ({ released, present: METHODS[(i + index) % METHODS.length]! }));
  return oneInQuickRun(index, round);
}

const RELEASES = listReleasesFrom('8c7f4f6').map((release, index) => ({
  release,
  pairings: listPairings(release, index),
  load: createReleaseLoader(useRelease(release)),
}));

describe.each(['postgres', 'mariadb'] as const)('fences on %s', (engine) => {
  let database: Database;
  beforeAll(async () => {
    database = await Database.start(engine);
  }, 120_000);
  afterAll(() => database.stop());

  // A quick run divides the older releases, and the pairings of the previous one, between the databases.
  const half = engine === 'postgres' ? 0 : 1;
  const older = halfInQuickRun(half, RELEASES.slice(0, -1));
  const previous = RELEASES.at(-1)!;
  const releases = [...older, { ...previous, pairings: halfInQuickRun(half, previous.pairings) }];

  describe.each(releases)('with release $release', ({ release, pairings, load }) => {
    let applications: Record<Version, Application>;
    beforeAll(async () => {
      expect((await load('core')).Locker).not.toBe((await loadPresent('core')).Locker);
      applications = {
        released: new Application(load, await database.connect()),
        present: new Application(loadPresent, await database.connect()),
      };
    }, 120_000);
    afterEach(() => Promise.all([applications.released.releaseAll(), applications.present.releaseAll()]));

    describe.each(pairings)('released $released and present $present', (pairing) => {
      const createWriter = (version: Version): Writer => new Writer(() => applications[version], pairing[version]);

      describe.each(DIRECTIONS)('%s before %s', (first, second) => {
        describeFences(() => database, createWriter(first), createWriter(second));
      });
    });

    if (release !== '8c7f4f6') {
      it.each(DIRECTIONS)('keeps the fence of a %s claim for a %s claim, apart from leases', async (first, second) => {
        const key = `document-${first}`;
        const [one, other] = [applications[first], applications[second]];
        const [lease, older, newer] = [await other.acquire(key), await other.claim(key), await one.claim(key)];
        const work = async (): Promise<void> => undefined;
        await one.guarded(newer, {}, work);
        await expect(other.guarded(older, {}, work)).rejects.toMatchObject({ name: 'StaleTokenError' });
        await expect(other.guarded(lease, {}, work)).resolves.toBeUndefined();
      });
    }
  });
});
