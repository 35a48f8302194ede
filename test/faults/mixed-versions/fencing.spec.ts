// The last release and the present package fence each other through one fence table, as in a rolling deployment. Both
// run in this process, each with its own connections to a real server.
import { allowWarnings } from '../../support/allow-warnings.js';
import { halfInQuickRun } from '../../support/rounds.js';
import { Application, METHODS } from './fencing/application.js';
import { Database } from './fencing/database.js';
import { describeFences } from './fencing/describe-fences.js';
import { Writer } from './fencing/writer.js';
import { DIRECTIONS, type Version } from './fleet/fleet.js';
import { loadPresent, useReleaseLoader } from './fleet/load-package.js';

// Both versions notice the other copy of the package in this process.
allowWarnings(/^NESTJS_LOCKED_COPIES /);

const PAIRINGS = METHODS.flatMap((released) => METHODS.map((present) => ({ released, present })));
const loadReleased = useReleaseLoader();

describe.each(['postgres', 'mariadb'] as const)('fences on %s', (engine) => {
  let database: Database;
  let applications: Record<Version, Application>;

  beforeAll(async () => {
    database = await Database.start(engine);
    expect((await loadReleased('core')).Locker).not.toBe((await loadPresent('core')).Locker);
    applications = {
      released: new Application(loadReleased, await database.connect()),
      present: new Application(loadPresent, await database.connect()),
    };
  }, 120_000);
  afterEach(() => Promise.all([applications.released.releaseAll(), applications.present.releaseAll()]));
  afterAll(() => database.stop());

  // A quick run divides the pairings between the databases.
  const pairings = halfInQuickRun(engine === 'postgres' ? 0 : 1, PAIRINGS);

  describe.each(pairings)('released $released and present $present', (pairing) => {
    const createWriter = (version: Version): Writer => new Writer(() => applications[version], pairing[version]);

    describe.each(DIRECTIONS)('%s before %s', (first, second) => {
      describeFences(() => database, createWriter(first), createWriter(second));
    });
  });

  it.each(DIRECTIONS)('keeps the fence of a %s claim for a %s claim, apart from leases', async (first, second) => {
    const key = `document-${first}`;
    const [one, other] = [applications[first], applications[second]];
    const [lease, older, newer] = [await other.acquire(key), await other.claim(key), await one.claim(key)];
    const work = async (): Promise<void> => undefined;
    await one.guarded(newer, {}, work);
    await expect(other.guarded(older, {}, work)).rejects.toMatchObject({ name: 'StaleTokenError' });
    await expect(other.guarded(lease, {}, work)).resolves.toBeUndefined();
  });
});
