import { recordStall } from '../../support/timing/retry-on-stall.js';
import { timeoutForRounds, rounds } from '../../support/rounds.js';
import type { Fault } from './faults/fault.js';
import { runFault, type RunOptions } from './harness.js';
import { formatRun, formatReplayCommand } from './report/format-run.js';
import type { RunningBackend, BackendKind } from './backends/backend-kind.js';
import { CpuWatchers } from './workload/cpu-watchers.js';

const SEED = 1;

/** Declares one Jest test for each fault. Each test runs its fault once, and is never retried. */
export function describeFaults(
  title: string,
  kind: BackendKind,
  faults: readonly Fault[],
  settings: Partial<Pick<RunOptions, 'ms' | 'processes' | 'leaseMs'>> = {},
): void {
  const { ms = rounds('harnessMs'), processes = rounds('harnessProcesses'), leaseMs } = settings;

  describe(title, () => {
    let cpuWatchers: CpuWatchers;
    let backend: RunningBackend;

    beforeAll(async () => {
      cpuWatchers = await CpuWatchers.start();
      backend = await kind.start();
    }, 120_000);

    afterAll(async () => {
      await cpuWatchers.stop();
      await backend.stop();
    });

    it.each(faults)(
      '$id $name: $description',
      async (fault) => {
        const run = await runFault({ backend, fault, cpuWatchers, seed: SEED, ms, leaseMs, processes });
        if (run.stallExcuses > 0)
          recordStall(`${run.stallExcuses} timing checks were excused; the run was not retried`);
        if (run.violations.length > 0)
          throw new Error(`${formatRun(run)}\nTo reproduce: ${formatReplayCommand(run, ms, leaseMs)}`);
        expect(run.faults).toBeGreaterThan(0);
        expect(run.grants).toBeGreaterThan(0);
      },
      timeoutForRounds(120_000),
    );
  });
}
