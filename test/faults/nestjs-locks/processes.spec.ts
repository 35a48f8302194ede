import { countTogether } from '../../support/processes/count-together.js';
import { MARKED_STORES } from '../../support/clients/marked-stores.js';
import { boundOfRounds, everySecond, rounds } from '../../support/rounds.js';

const CHILD = 'test/support/processes/marks-counter.child.mjs';
/** They ask again and again, as Nest's module does: how fast that is says nothing of the locks. */
const ANY_RATE = 0;

// What is asked of each store is in rules.spec.ts.
it.each(everySecond(1, MARKED_STORES))(
  'several processes under the locks for @nestjs/locks lose no increment of a counter, on $name',
  async ({ start }) => {
    const store = await start();
    try {
      await countTogether(store.url, [CHILD, CHILD, CHILD, CHILD], rounds('countingAnyhowSeconds'), ANY_RATE);
    } finally {
      await store.stop();
    }
  },
  boundOfRounds(120_000),
);
