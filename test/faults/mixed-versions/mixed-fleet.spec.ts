// Runs each release from storage format 2 on with current processes: the queue, shared locks, permits, jobs, heartbeats
// and claims. A quick run has the previous release on every backend, and a sample of the older ones. Only the previous
// release has the rounds of a full run.
import { listReleasesFrom } from '../../support/package/releases.js';
import { firstInQuickRun, oneInQuickRun } from '../../support/rounds.js';
import { DEDICATED_BACKEND_NAMES, DEDICATED_BACKENDS } from '../../support/security/dedicated-backends.js';
import { describeClaims } from './fleet/describe-claims.js';
import { describeLocks } from './fleet/describe-locks.js';
import { describeOperations, describeOtherKeys } from './fleet/describe-operations.js';
import { useFleet } from './fleet/fleet.js';
import { useRelease } from './fleet/use-release.js';

describe('a mixed fleet with release 3d77914', () => {
  const getRelease = useRelease('3d77914');

  describe.each(oneInQuickRun(DEDICATED_BACKEND_NAMES.indexOf('postgres'), DEDICATED_BACKEND_NAMES))(
    'on %s',
    (backend) => {
      describeLocks(useFleet(getRelease, DEDICATED_BACKENDS[backend]), { hasQueue: backend !== 'sqlite' });
    },
  );
});

describe('a mixed fleet with release 8c7f4f6', () => {
  const getRelease = useRelease('8c7f4f6');

  describe.each(oneInQuickRun(DEDICATED_BACKEND_NAMES.indexOf('redis'), DEDICATED_BACKEND_NAMES))(
    'on %s',
    (backend) => {
      const fleet = useFleet(getRelease, DEDICATED_BACKENDS[backend]);
      describeLocks(fleet, { hasQueue: backend !== 'sqlite' });
      describeOperations(fleet);
    },
  );
});

// These store the same data, except that format 5 changes how SQL waiters are woken. The releases above use the old way.
const RECENT_RELEASES = listReleasesFrom('2228004').reverse();

describe.each(firstInQuickRun(RECENT_RELEASES))('a mixed fleet with release %s', (release) => {
  const getRelease = useRelease(release);

  describe.each(DEDICATED_BACKEND_NAMES)('on %s', (backend) => {
    const fleet = useFleet(getRelease, DEDICATED_BACKENDS[backend]);
    describeLocks(fleet, { hasQueue: backend !== 'sqlite' });
    describeOperations(fleet);
    describeOtherKeys(fleet);
    describeClaims(fleet);
  });
});
