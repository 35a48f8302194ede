import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { now, periodSince } from '../support/timing/period.js';
import { pollUntil } from '../support/timing/poll-until.js';
import { ensureConnected } from '../support/clients/ensure-connected.js';
import { retryOnStall, TimingFailure } from '../support/timing/retry-on-stall.js';
import { timeoutForRounds, rounds } from '../support/rounds.js';
import { type LossyBackend, LOSSY_BACKENDS, OPERATIONS } from './lost-reply.backends.js';
import { TIMELY_RETRY_FRACTION, LostReplyRound, type RoundCounts } from './lost-reply.rounds.js';

const ROUNDS = rounds('lostReplies');
/** The number of rounds that run concurrently, each on its own connection. */
const CONCURRENCY = 10;

const FAULTS = { acquire: 'F23', renew: 'F22', release: 'F24', enqueue: 'F22', cancel: 'F22' } as const;

const CASES = OPERATIONS.map((operation) => ({ operation, fault: FAULTS[operation] }));

/** The server applies a request, and the connection breaks before the reply arrives. */
describe.each(['redis', 'postgres', 'mariadb', 'zookeeper'] as const)('%s: lost replies', (name) => {
  let backend: LossyBackend;

  beforeAll(async () => {
    backend = await LOSSY_BACKENDS[name]();
  }, 120_000);
  afterAll(() => backend.fixture.stop());

  it.each(CASES)(
    `$fault $operation: grants each lock once although ${String(ROUNDS)} replies are lost`,
    async ({ operation }) => {
      const other = await ensureConnected(backend.fixture.locker());
      const runRounds = async (counts: RoundCounts): Promise<void> => {
        const proxy = await backend.fixture.proxy();
        const locker = await ensureConnected(backend.fixture.locker(proxy.url));
        for (let round = 0; round < ROUNDS / CONCURRENCY; round++) {
          await new LostReplyRound(backend, proxy, locker, other, randomUUID(), counts).run(operation);
        }
        await locker.close();
      };
      await retryOnStall(async () => {
        const startedAt = now();
        const counts: RoundCounts = { drops: 0, repeated: 0 };
        await Promise.all(Array.from({ length: CONCURRENCY }, () => runRounds(counts)));
        expect(counts.drops).toBe(ROUNDS);
        // Each round has checked that a timely retry gets the same grant. If no grant was repeated, all retries were
        // late.
        if (operation === 'acquire' && counts.repeated === 0)
          throw new TimingFailure('No request was retried in time', {
            delayMs: (backend.leaseMs * TIMELY_RETRY_FRACTION) / 2,
            during: [periodSince(startedAt)],
            withinMs: backend.leaseMs,
          });
      });
      await other.close();
    },
    timeoutForRounds(120_000),
  );

  it('leaves no holds or queue entries two leases after these tests', async () => {
    const isClean = async (): Promise<boolean> => isDeepStrictEqual(await backend.residue(), backend.emptyResidue);
    // Give requests that are still in flight time to arrive.
    await pause(backend.leaseMs);
    await pollUntil('the backend is clean', isClean, backend.leaseMs);
  });
});
