import { recordStall } from '../../support/timing/retry-on-stall.js';
import { IS_FULL_RUN, timeoutForRounds, useHarnessSeed } from '../../support/rounds.js';
import type { Fault } from './faults/fault.js';
import { formatRun, formatReplayCommand } from './report/format-run.js';
import { runAndStore } from './report/run-and-store.js';
import { findSource, type Source } from './report/source.js';
import { FULL_RUN_SIZE, QUICK_RUN_SIZE, type RunSize } from './run-size.js';
import type { RunningBackend, BackendKind } from './backends/backend-kind.js';
import { CpuWatchers } from './workload/cpu-watchers.js';
import { printNote } from '../../support/print-note.js';

interface Settings {
  readonly size?: RunSize;
  /** Overrides the lease. Such runs are not cells of the report. */
  readonly leaseMs?: number;
}

/**
 * Declares one Jest test for each fault. Each test runs its fault once, and is never retried. A full run on committed
 * code stores its results for `npm run faults -- --report`.
 */
export function describeFaults(
  title: string,
  kind: BackendKind,
  faults: readonly Fault[],
  { size = IS_FULL_RUN ? FULL_RUN_SIZE : QUICK_RUN_SIZE, leaseMs }: Settings = {},
): void {
  const seed = useHarnessSeed();
  describe(title, () => {
    let cpuWatchers: CpuWatchers;
    let backend: RunningBackend;
    let source: Source | undefined;

    beforeAll(async () => {
      if (IS_FULL_RUN && leaseMs === undefined) source = findSource(printNote);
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
        const options = { backend, fault, cpuWatchers, seed, leaseMs, ...size(fault, kind) };
        const run = (await runAndStore([options], source))[0]!;
        if (run.stallExcuses > 0)
          recordStall(`${run.stallExcuses} timing checks were excused; the run was not retried`);
        if (run.violations.length > 0)
          throw new Error(`${formatRun(run)}\nTo reproduce: ${formatReplayCommand(run, leaseMs)}`);
        expect(run.faults).toBeGreaterThan(0);
        expect(run.grants).toBeGreaterThan(0);
      },
      timeoutForRounds(120_000),
    );
  });
}
