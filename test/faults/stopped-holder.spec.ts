import { Contender } from '../support/processes/contender.js';
import { timeoutForRounds, rounds } from '../support/rounds.js';
import { CONTENDED_BACKENDS, type ContendedBackend } from '../support/fixtures/contended-backends.js';

const ROUNDS = rounds('pausedHolders');
const LEASE_MS = 150;

/** A process that was stopped for longer than its lease must not pass a single check of that lease afterwards. */
describe.each(['sqlite', 'redis', 'postgres', 'mariadb', 'zookeeper'] as const)(
  'F02: %s: SIGSTOP of the holder for longer than its lease',
  (name) => {
    let backend: ContendedBackend;

    beforeAll(async () => {
      backend = await CONTENDED_BACKENDS[name]();
    }, 120_000);

    afterAll(() => backend.stop());

    it(
      `fails the first assertHeld() after SIGCONT (${String(ROUNDS)} rounds)`,
      async () => {
        const contenders = await Promise.all(
          [backend.url, backend.longSessionUrl ?? backend.url].map((url) => Contender.start(url)),
        );
        const [holder, next] = contenders as [Contender, Contender];
        try {
          for (let round = 0; round < ROUNDS; round++) {
            const held = await holder.acquire('order', { lease: LEASE_MS, wait: 5_000 });
            await holder.watch();
            holder.signal('SIGSTOP');
            const granted = await next.acquire('order', { lease: 5_000, wait: 5_000 });
            const continuedAt = process.hrtime.bigint();
            holder.signal('SIGCONT');
            const watched = await holder.watched();

            expect(watched.code).toBe('LOCK_LOST');
            // No check succeeded after SIGCONT, so the two leases were never valid at the same time.
            expect(BigInt(watched.lastHeld)).toBeLessThan(continuedAt);
            expect(BigInt(watched.lastHeld)).toBeLessThan(BigInt(granted.at));
            expect(BigInt(granted.token)).toBeGreaterThan(BigInt(held.token));
            expect(await holder.release()).toMatchObject({ released: false });
            expect(await next.release()).toEqual({ released: true });
          }
        } finally {
          await Promise.all(contenders.map((contender) => contender.kill()));
        }
      },
      timeoutForRounds(120_000),
    );
  },
);
