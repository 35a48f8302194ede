// Runs processes of the last release with current ones: the queue, shared locks, permits, jobs, heartbeats and claims.
import { DEDICATED_BACKEND_NAMES, DEDICATED_BACKENDS } from '../../support/security/dedicated-backends.js';
import { describeBusyProcesses } from './fleet/describe-busy-processes.js';
import { describeClaims } from './fleet/describe-claims.js';
import { describeLocks } from './fleet/describe-locks.js';
import { describeOperations } from './fleet/describe-operations.js';
import { describeSpellings } from './fleet/describe-spellings.js';
import { useFleet } from './fleet/fleet.js';
import { useRelease } from './fleet/use-release.js';

const getRelease = useRelease();

describe.each(DEDICATED_BACKEND_NAMES)('a mixed fleet on %s', (backend) => {
  const fleet = useFleet(getRelease, DEDICATED_BACKENDS[backend]);
  describeLocks(fleet, { hasQueue: backend !== 'sqlite' });
  describeSpellings(fleet);
  describeOperations(fleet);
  describeBusyProcesses(fleet);
  describeClaims(fleet);
});
