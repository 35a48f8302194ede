import { runCounterProcesses } from '../../support/processes/counter-processes.js';
import { MARK_STORE_FIXTURES } from '../../support/clients/mark-store-fixtures.js';
import { timeoutForRounds, halfInQuickRun, rounds } from '../../support/rounds.js';

const CHILD = 'test/support/processes/marks-counter.child.mjs';
/** No minimum grant rate. The processes poll, as `@nestjs/locks` does, so the rate does not measure the locks. */
const ANY_RATE = 0;

// rules.spec.ts tests the contract on every backend.
it.each(halfInQuickRun(1, MARK_STORE_FIXTURES))(
  '$name: several processes that use the @nestjs/locks adapter lose no counter increment',
  async ({ start }) => {
    const backend = await start();
    try {
      await runCounterProcesses(
        backend.url,
        [CHILD, CHILD, CHILD, CHILD],
        rounds('countingWithoutFairnessSeconds'),
        ANY_RATE,
      );
    } finally {
      await backend.stop();
    }
  },
  timeoutForRounds(120_000),
);
