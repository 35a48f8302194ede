import { Locker } from '../../../lib/core/index.js';
import { fencedTransaction } from '../../../lib/fencing/index.js';
import { backendFromUrl } from '../../support/clients/backend-from-url.js';
import { divideClients, ENGINES, listClients, useBank } from '../../support/fencing/bank.fixture.js';
import { type OpenClient, openClient } from '../../support/fencing/open-client.mjs';
import { Child } from '../../support/processes/child.js';
import { oneInQuickRun } from '../../support/rounds.js';
import { type Server, startServer } from '../../support/servers/start-server.js';
import { now, periodSince } from '../../support/timing/period.js';
import { assertInTime, retryOnStall, TimingFailure } from '../../support/timing/retry-on-stall.js';

const LEASE_MS = 1_000;

const LOST = { failed: 'lost', completed: false, hasCause: true };
/** The client's own error. Once COMMIT is sent, the library cannot say that nothing was written. */
const OTHERWISE = { failed: 'otherwise' };

/** In a quick run, each client takes the next case. The second database starts in the middle, so that every case runs. */
const CASES = [
  { title: 'the process survives the idle timeout while it is running', method: 'fenced', step: 'idle', error: {} },
  { title: 'control: without fencing, a pause corrupts the sum', method: 'unfenced', step: 'after reading', error: {} },
  ...[
    // The timeouts are not set yet, so the connection survives and the check runs.
    { step: 'at the start', error: { failed: 'stale' } },
    { step: 'after reading', error: LOST },
    { step: 'after writing', error: LOST },
    { step: 'before COMMIT', error: OTHERWISE },
  ].map((pause) => ({ ...pause, title: `the sum holds if the holder is paused ${pause.step}`, method: 'fenced' })),
];

let redis: Server;
let locker: Locker;

beforeAll(async () => {
  redis = await startServer('redis');
  locker = new Locker(await backendFromUrl(redis.url));
}, 120_000);

afterAll(async () => {
  await locker.close();
  await redis.stop();
});

describe.each(ENGINES)('a transfer on %s', (engine) => {
  const bank = useBank(engine);

  const clients = divideClients(engine, listClients);

  describe.each(clients.map((name, index) => [name, index] as const))('with %s', (name, index) => {
    let holder: Child;
    let client: OpenClient;
    const expectWithinLease = async (command: object, expected: string): Promise<void> => {
      const sentAt = now();
      holder.send(command);
      const message = await holder.receive();
      if (typeof message === 'object')
        throw new TimingFailure('The holder failed without a pause', {
          delayMs: LEASE_MS / 2,
          during: [periodSince(sentAt)],
        });
      expect(message).toBe(expected);
    };

    beforeAll(async () => {
      const args = [name, bank.url, redis.url, String(LEASE_MS)];
      holder = new Child('test/faults/fencing/paused-transfer.child.mjs', args);
      client = await openClient(name, bank.url, 1);
      await holder.receive();
    }, 60_000);

    // The first queries of some clients take longer than the lease.
    beforeEach(async () => {
      holder.send({ method: 'unlocked' });
      await holder.receive();
      await locker.using('warm-up', (lease) => fencedTransaction(client.transactions, lease, () => client.write(3, 0)));
    });

    afterAll(async () => {
      await holder.stop();
      await client.close();
    });

    it.each(oneInQuickRun(index + (ENGINES.indexOf(engine) * CASES.length) / 2, CASES))(
      '$title',
      ({ method, step, error }) =>
        retryOnStall(async () => {
          await bank.query('UPDATE accounts SET balance = 100');
          await expectWithinLease({ method, step }, 'pausing');
          const startedAt = now();
          await locker.using(['account:1', 'account:3'], { wait: '20s' }, (leases) =>
            fencedTransaction(client.transactions, leases, async () => {
              const [from, to] = [await client.read(1), await client.read(3)];
              await client.write(1, from - 80);
              await client.write(3, to + 80);
            }),
          );
          const takeover = periodSince(startedAt);
          holder.kill('SIGCONT');
          expect(await holder.receive()).toMatchObject({ failed: expect.any(String), ...error });
          expect(await bank.balances()).toEqual(method === 'fenced' ? [20, 100, 180] : [20, 180, 180]);
          if (step !== 'idle') assertInTime('The next holder', takeover, LEASE_MS + 1_000);

          // The holder's pool of one connection still works.
          await expectWithinLease({ method: 'fenced' }, 'committed');
        }),
    );
  });
});
