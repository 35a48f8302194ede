import { readdirSync } from 'node:fs';
import { type BackendName, BACKENDS, startStores, stopStores, type Stores } from './backends.js';
import { testCache, testGeneration } from './checks/cache.js';
import { testClaims, testClaimToken } from './checks/claims.js';
import {
  testCatalogue,
  testJobFacts,
  testJobRecovery,
  testJobs,
  testLateEnd,
  testLateRun,
  testOnce,
} from './checks/job-records.js';
import { testLiveLease, testLocks, testLockToken } from './checks/locks.js';
import { testNestjsLock, testNestjsLockToken } from './checks/nestjs-locks.js';
import { FIXTURES_FOLDER } from './fixture.js';
import { FIRST_FORMAT, HOUR_MS, MINUTE_MS } from './scenario.js';
import { useFixture } from './use-fixture.js';

const FORMATS = readdirSync(FIXTURES_FOLDER).map((name) => Number(name.slice('format-'.length)));

/** Checks that the current code reads what each storage format has stored on this backend. */
export function describeStoredData(backend: BackendName): void {
  let stores: Stores;
  beforeAll(async () => void (stores = await startStores(backend)), 300_000);
  afterAll(() => stopStores(stores));

  describe.each(FORMATS.filter((format) => format >= BACKENDS[backend].firstFormat))('format %i', (format) => {
    // A new token is at least the clock in µs, so only a clock behind the stored tokens shows that they are read.
    describe('with a clock that has gone back an hour', () => {
      const getRestored = useFixture(() => stores, backend, format, HOUR_MS);

      testLockToken(getRestored);
      // On ZooKeeper, a lease ends with the session of its process.
      if (backend !== 'zookeeper') testLiveLease(getRestored);
      if (format >= FIRST_FORMAT.marks) testNestjsLockToken(getRestored);
      if (format >= FIRST_FORMAT.claims) testClaimToken(getRestored);
    });

    // The leases of the crashed process have expired. Its claims and cached values have not, and no new tick is due.
    describe('ten minutes after the recording', () => {
      const getRestored = useFixture(() => stores, backend, format, -10 * MINUTE_MS);

      testLocks(getRestored);
      // This comes before the tests that define jobs, which adds them to the catalogue.
      if (format >= FIRST_FORMAT.catalogue) testCatalogue(getRestored);

      if (format >= FIRST_FORMAT.marks) {
        testOnce(getRestored);
        testJobs(getRestored);
        testCache(getRestored);
        testNestjsLock(getRestored);
      }

      if (format >= FIRST_FORMAT.claims) testClaims(getRestored);
      if (format >= FIRST_FORMAT.lateRuns) testLateRun(getRestored);
      if (format >= FIRST_FORMAT.lateEnds) testLateEnd(getRestored);
      if (format >= FIRST_FORMAT.jobFacts) testJobFacts(getRestored);
      if (format >= FIRST_FORMAT.generations) testGeneration(getRestored);
      if (format >= FIRST_FORMAT.jobRecovery) testJobRecovery(getRestored);
    });
  });
}
