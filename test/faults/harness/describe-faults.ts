import { recordStall } from '../../support/timing/retry-on-stall.js';
import { boundOfRounds, rounds } from '../../support/rounds.js';
import type { Fault } from './faults/fault.js';
import { runFault, type RunOptions } from './laboratory.js';
import { describe as describeRun, replayOf } from './report/describe.js';
import type { Store, StoreKind } from './stores/store-kind.js';
import { Processors } from './workload/processors.js';

const SEED = 1;

/** Declares one Jest test for each fault. Each test runs its fault once, and is never retried. */
export function describeFaults(
  title: string,
  kind: StoreKind,
  faults: readonly Fault[],
  settings: Partial<Pick<RunOptions, 'ms' | 'processes' | 'leaseMs'>> = {},
): void {
  const { ms = rounds('laboratoryMs'), processes = rounds('laboratoryProcesses'), leaseMs } = settings;

  describe(title, () => {
    let processors: Processors;
    let store: Store;

    beforeAll(async () => {
      processors = await Processors.watch();
      store = await kind.start();
    }, 120_000);

    afterAll(async () => {
      await processors.end();
      await store.stop();
    });

    it.each(faults)(
      '$id $name: $what',
      async (fault) => {
        const run = await runFault({ store, fault, processors, seed: SEED, ms, leaseMs, processes });
        if (run.stallExcuses > 0)
          recordStall(`${run.stallExcuses} timing checks were excused; the run was not retried`);
        if (run.violations.length > 0) throw new Error(`${describeRun(run)}\nAgain: ${replayOf(run, ms, leaseMs)}`);
        expect(run.faults).toBeGreaterThan(0);
        expect(run.grants).toBeGreaterThan(0);
      },
      boundOfRounds(120_000),
    );
  });
}
