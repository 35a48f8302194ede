/* One defect for each kind of check, in different layers. `jest.restoreAllMocks()` removes them. */
import { jest } from '@jest/globals';
import { CompareAndSwapHold } from '../../../lib/backends/compare-and-swap/compare-and-swap.hold.js';
import { CompareAndSwapMarks } from '../../../lib/backends/compare-and-swap/compare-and-swap.marks.js';
import { LockState } from '../../../lib/backends/compare-and-swap/lock.state.js';
import { HeldLease } from '../../../lib/core/lease/held-lease.js';
import { HoldMonitor } from '../../../lib/core/lease/hold-monitor.js';
import { JobFactsRepository } from '../../../lib/core/recipes/jobs/records/job-facts.repository.js';
import type { JobRecord } from '../../../lib/core/recipes/jobs/records/job-record.js';
import { JobRecordRepository } from '../../../lib/core/recipes/jobs/records/job-record.repository.js';
import { OpenRuns } from '../../../lib/core/recipes/jobs/ticks/open-runs.js';

/** Alters what a run writes if another run has changed the job record. */
function alterMerges(alter: (merged: JobRecord | undefined) => JobRecord | undefined): void {
  const update = Reflect.get(JobRecordRepository.prototype, 'update');
  jest.spyOn(JobRecordRepository.prototype, 'update').mockImplementation(function (this: JobRecordRepository, change) {
    return update.call(this, (record) => alter(change(record)));
  });
}

interface PlantedDefect {
  readonly defect: string;
  readonly violation: string | RegExp;
  readonly plant: () => unknown;
}

export const PLANTED_DEFECTS: readonly PlantedDefect[] = [
  {
    defect: 'a renewal is confirmed, but not written',
    violation: 'overlapped another',
    plant: () => jest.spyOn(LockState.prototype, 'renew').mockReturnValue(true),
  },
  {
    defect: 'a revoked key is released while its work is running',
    violation: 'overlapped another',
    plant: () =>
      jest.spyOn(HeldLease.prototype, 'revokeGracefully').mockImplementation(function (this: HeldLease) {
        this.loseAndFreeKey('forced');
      }),
  },
  {
    defect: 'the backend does not count permits',
    violation: 'more holders than permits',
    plant: () => {
      const acquire = Reflect.get(LockState.prototype, 'acquire');
      jest.spyOn(LockState.prototype, 'acquire').mockImplementation(function (this: LockState, attempt) {
        return acquire.call(this, { ...attempt, permits: undefined });
      });
    },
  },
  {
    defect: 'a local handover reuses the fencing token',
    violation: 'did not increase',
    plant: () =>
      jest.spyOn(HoldMonitor.prototype, 'nextToken').mockImplementation(function (this: HoldMonitor) {
        this.usedTokens++;
        return this.hold.first;
      }),
  },
  {
    defect: 'job records are not written',
    violation: 'ran again',
    plant: () => jest.spyOn(CompareAndSwapMarks.prototype, 'replace').mockResolvedValue(true),
  },
  {
    defect: 'a release does not find its hold',
    violation: 'the loss of a valid lease',
    plant: () => jest.spyOn(CompareAndSwapHold.prototype, 'release').mockResolvedValue(false),
  },
  {
    defect: 'the release of a lost lease reports success',
    violation: 'succeeded although its lease had expired',
    plant: () => {
      const release = Reflect.get(HeldLease.prototype, 'releaseFromOutside');
      jest.spyOn(HeldLease.prototype, 'releaseFromOutside').mockImplementation(function (this: HeldLease) {
        return release.call(this).then(() => ({ released: true }));
      });
    },
  },
];

export const PLANTED_JOB_DEFECTS: readonly PlantedDefect[] = [
  {
    defect: 'a hung run is never left behind',
    violation: 'a hung run stopped the job',
    plant: () => jest.spyOn(OpenRuns.prototype, 'onTick').mockReturnValue(),
  },
  {
    defect: 'a pause is not seen',
    violation: 'a run started during a pause',
    plant: () => {
      const read = Reflect.get(JobFactsRepository.prototype, 'read');
      jest.spyOn(JobFactsRepository.prototype, 'read').mockImplementation(async function (this: JobFactsRepository) {
        const snapshot = await read.call(this);
        const { pause } = snapshot.facts;
        return { ...snapshot, facts: { ...snapshot.facts, pause: pause && { ...pause, until: pause.since } } };
      });
    },
  },
  {
    defect: 'the end of a late run is not recorded',
    // The seed decides which of the two effects comes first.
    violation: /did not count as done|late runs made a tick be given up/,
    plant: () => alterMerges(() => undefined),
  },
  {
    defect: 'a late run drops the settled ticks',
    violation: 'the job record went back',
    plant: () => alterMerges((merged) => merged && { ...merged, settled: 0 }),
  },
];
