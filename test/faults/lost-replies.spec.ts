import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { askUntil } from '../support/timing/ask-until.js';
import { connected } from '../support/clients/connected.js';
import { retryOnStall, TimingFailure } from '../support/timing/retry-on-stall.js';
import { boundOfRounds, rounds } from '../support/rounds.js';
import { type LossyStore, LOSSY_STORES, OPERATIONS } from './lossy.store.js';
import { IN_TIME, LossyRound, type Tally } from './lost-reply.rounds.js';

const ROUNDS = rounds('lostReplies');
/** So many go on side by side, each with a connection of its own. */
const ABREAST = 10;

const FAULTS = { acquire: 'F23', renew: 'F22', release: 'F24', enqueue: 'F22', cancel: 'F22' } as const;

const CASES = OPERATIONS.map((operation) => ({ operation, fault: FAULTS[operation] }));

/** The server does its part, and its answer is lost with the connection. */
describe.each(['redis', 'postgres', 'mariadb', 'zookeeper'] as const)('%s: lost replies', (name) => {
  let store: LossyStore;

  beforeAll(async () => {
    store = await LOSSY_STORES[name]();
  }, 120_000);
  afterAll(() => store.stage.stop());

  it.each(CASES)(
    `$fault $operation: ${String(ROUNDS)} replies are lost, each is granted once`,
    async ({ operation }) => {
      const other = await connected(store.stage.locker());
      const lane = async (tally: Tally): Promise<void> => {
        const proxy = await store.stage.proxy();
        const locker = await connected(store.stage.locker(proxy.url));
        for (let round = 0; round < ROUNDS / ABREAST; round++) {
          await new LossyRound(store, proxy, locker, other, randomUUID(), tally).play(operation);
        }
        await locker.close();
      };
      await retryOnStall(async () => {
        const tally: Tally = { drops: 0, repeated: 0 };
        await Promise.all(Array.from({ length: ABREAST }, () => lane(tally)));
        expect(tally.drops).toBe(ROUNDS);
        // Each round has checked that a repeated request gets the same grant if it is in time, so all of them were late.
        if (operation === 'acquire' && tally.repeated === 0)
          throw new TimingFailure('No request was repeated in time', { delayMs: (store.leaseMs * IN_TIME) / 2 });
      });
      await other.close();
    },
    boundOfRounds(120_000),
  );

  it('nothing of all these is left after two leases', async () => {
    const isClean = async (): Promise<boolean> => isDeepStrictEqual(await store.residue(), store.nothing);
    // What is still on its way would come now.
    await pause(store.leaseMs);
    await askUntil('nothing is left', isClean, store.leaseMs);
  });
});
