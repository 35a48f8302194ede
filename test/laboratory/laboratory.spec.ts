import { boundOfRounds, cellsOf, rounds } from '../support/rounds.js';
import type { Fault } from './faults/fault.js';
import { FAULTS } from './faults/index.js';
import { runFault } from './laboratory.js';
import { describe as describeRun, replayOf } from './report/describe.js';
import { STORES } from './stores/index.js';
import { mariadbStore, postgresStore } from './stores/sql.stores.js';
import type { Store, StoreKind } from './stores/store-kind.js';
import { Processors } from './workload/processors.js';

/** `npm run faults -- --all --seeds 5` takes longer, and more seeds. */
const MS = rounds('laboratoryMs');
const SEED = 1;
/** The usual leases of the laboratory are too short for the queue of a SQL store. */
const QUEUED_LEASE_MS = 2_600;
const isRun = cellsOf(FAULTS, STORES, ({ applies }, kind) => applies(kind));

let processors: Processors;
beforeAll(async () => {
  processors = await Processors.watch();
});
afterAll(() => processors.end());

function describeFaults(title: string, kind: StoreKind, faults: readonly Fault[], leaseMs?: number): void {
  describe(title, () => {
    let store: Store;

    beforeAll(async () => {
      store = await kind.start();
    }, 120_000);

    afterAll(() => store.stop());

    it.each(faults)(
      '$id $name: $what',
      async (fault) => {
        const run = await runFault({
          ...{ store, fault, processors, seed: SEED, ms: MS, leaseMs },
          processes: rounds('laboratoryProcesses'),
        });
        if (run.violations.length > 0) throw new Error(`${describeRun(run)}\nAgain: ${replayOf(run, MS, leaseMs)}`);
        expect(run.faults).toBeGreaterThan(0);
        expect(run.grants).toBeGreaterThan(0);
      },
      boundOfRounds(120_000),
    );
  });
}

for (const kind of STORES) {
  const faults = FAULTS.filter((fault) => isRun(fault, kind));
  if (faults.length > 0) describeFaults(`${kind.name} under faults`, kind, faults);
}

for (const kind of [postgresStore, mariadbStore]) {
  const faults = FAULTS.filter(({ name }) => name === 'kill');
  describeFaults(`the queue of ${kind.name} under faults`, kind, faults, QUEUED_LEASE_MS);
}
