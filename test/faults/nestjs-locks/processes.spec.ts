import { countTogether } from '../../support/processes/count-together.js';
import { MARKED_STORES } from '../../support/clients/marked-stores.js';
import { boundOfRounds, everySecond, rounds } from '../../support/rounds.js';

const CHILD = 'test/support/processes/marks-counter.child.mjs';
/** No minimum grant rate. The processes poll, as `@nestjs/locks` does, so the rate does not measure the locks. */
const ANY_RATE = 0;

// rules.spec.ts tests the contract on every backend.
it.each(everySecond(1, MARKED_STORES))(
  '$name: several processes that use the @nestjs/locks adapter lose no counter increment',
  async ({ start }) => {
    const backend = await start();
    try {
      await countTogether(backend.url, [CHILD, CHILD, CHILD, CHILD], rounds('countingAnyhowSeconds'), ANY_RATE);
    } finally {
      await backend.stop();
    }
  },
  boundOfRounds(120_000),
);
