import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { MemoryBackend } from '../../lib/backends/memory/memory.backend.js';
import { type Hold, isBusy, type Lease, type LockBackend, Locker, type UsingOptions } from '../../lib/core/index.js';
import { backendFromUrl } from '../support/clients/backend-from-url.js';
import { ensureConnected } from '../support/clients/ensure-connected.js';
import { gate } from '../support/core/fixture.js';
import { CONTENDED_BACKENDS } from '../support/fixtures/contended-backends.js';
import { QuorumFixture } from '../support/fixtures/quorum.fixture.js';
import { halfInQuickRun } from '../support/rounds.js';
import { blockEventLoop } from '../support/timing/block-event-loop.js';

/** Long enough for the SQL queue. ZooKeeper gets a session of the same length. */
const LEASE_MS = 3_000;
const LONG_MS = 60_000;

interface Fixture {
  open(): LockBackend | Promise<LockBackend>;
  /**
   * Resolves when a waiter has found the key busy. Uses a fixed delay for backends that do not record their waiters.
   */
  untilHasWaiter(key: string): Promise<void>;
  stop(): Promise<void>;
}

async function startFixture(name: 'memory' | 'quorum' | keyof typeof CONTENDED_BACKENDS): Promise<Fixture> {
  const untilHasWaiter = (): Promise<void> => pause(200);
  if (name === 'memory') {
    const backend = new MemoryBackend();
    return { open: () => backend, untilHasWaiter, stop: () => Promise.resolve() };
  }
  if (name === 'quorum') {
    const quorum = await QuorumFixture.open();
    return { open: () => quorum.client(), untilHasWaiter, stop: () => quorum.close() };
  }
  const server = await CONTENDED_BACKENDS[name]();
  return { ...server, open: () => backendFromUrl(server.url.replace(/session=\w+/, `session=${LEASE_MS}ms`)) };
}

/**
 * Simulates lost renewal replies on a real backend. Each renewal extends the lease in the backend by a minute (or the
 * session stays alive), but the holder never receives a confirmation.
 */
function withLostRenewalReplies(backend: LockBackend, onGrant: (deadline: number) => void): LockBackend {
  const wrap = (hold: Hold): Hold => {
    const { first, count, deadline, grantedMs = LEASE_MS } = hold;
    const renew = (): Promise<never> => hold.renew!(LONG_MS).then(() => new Promise<never>(() => undefined));
    onGrant(deadline);
    return {
      first,
      count,
      deadline,
      release: (options) => hold.release(options),
      ...(hold.renew ? { renew } : { grantedMs }),
    };
  };
  return {
    ...{ name: backend.name, waits: backend.waits, maxTurns: backend.maxTurns },
    acquire: (request) => backend.acquire(request).then((reply) => (isBusy(reply) ? reply : wrap(reply))),
    abandon: (...args) => backend.abandon(...args),
    ping: () => backend.ping(),
    close: async () => await backend.close?.(),
  };
}

describe.each(halfInQuickRun(0, ['memory', 'sqlite', 'redis', 'quorum', 'postgres', 'mariadb', 'zookeeper'] as const))(
  '%s: lease guarantees',
  (name) => {
    let fixture: Fixture;
    const lockers: Locker[] = [];
    beforeAll(async () => {
      fixture = await startFixture(name);
    }, 120_000);
    afterEach(() => Promise.all(lockers.splice(0).map((locker) => locker.close({ drain: 0 }))));
    afterAll(() => fixture.stop());

    async function createLocker(wrap = (backend: LockBackend) => backend): Promise<Locker> {
      const locker = new Locker(wrap(await fixture.open()), { lease: LEASE_MS, wait: 20_000 });
      lockers.push(locker);
      return await ensureConnected(locker);
    }

    /** Runs `work` after another client has held the key and released it. */
    async function afterWaiting<T>(options: UsingOptions, work: (lease: Lease) => T): Promise<T> {
      const [key, holder, waiter] = [randomUUID(), await createLocker(), await createLocker()];
      const held = await holder.acquire(key, { lease: LONG_MS });
      const using = waiter.using(key, { ...options, onBusy: 'throw' }, work);
      const handoff = fixture.untilHasWaiter(key).then(() => held.release());
      return (await Promise.all([using, handoff]))[0];
    }

    it('starts the callback with at least half of the lease, whether or not the caller waited', async () => {
      const remainingMs = (lease: Lease): number => lease.remainingMs;
      const options = { lease: LONG_MS };
      const free = await (await createLocker()).using(randomUUID(), options, remainingMs);
      const waited = await afterWaiting(options, remainingMs);
      // `remainingMs` excludes at least a quarter of a ZooKeeper session, as a safety margin.
      const minimumMs = name === 'zookeeper' ? LEASE_MS * (1 / 2 - 1 / 4) : LONG_MS / 2;
      expect(Math.min(free, waited)).toBeGreaterThan(minimumMs);
    });

    it('rejects using() when the callback has outlived its deadline, unless onLost is "return"', async () => {
      const other = await createLocker();
      const [started, blocked] = [gate(), gate()];
      const returning = other.using(randomUUID(), { onLost: 'return' }, async (lease) => {
        started.open();
        await blocked.opened;
        return lease;
      });
      await started.opened;
      const throwing = afterWaiting({}, () => {
        blockEventLoop(LEASE_MS);
        blocked.open();
      });
      await expect(throwing).rejects.toMatchObject({ code: 'LOCK_LOST', completed: true });
      expect((await returning).state).toBe('lost');
    });

    it('releases a lost lease at its deadline, although the backend has extended it', async () => {
      let deadline = Infinity;
      const holder = await createLocker((backend) => withLostRenewalReplies(backend, (at) => (deadline = at)));
      const [key, waiter] = [randomUUID(), await createLocker()];
      const { signal } = await holder.acquire(key);
      await waiter.acquire(key);
      expect(performance.now()).toBeGreaterThanOrEqual(deadline);
      expect(signal.reason).toMatchObject({ code: 'LOCK_LOST', reason: 'expired' });
    });
  },
);
