import { setTimeout as pause } from 'node:timers/promises';
import { type Lease, LockError, type Locker } from '../../../lib/core/index.js';
import { ensureConnected } from '../../support/clients/ensure-connected.js';
import { latency } from '../../support/proxy/toxics.js';
import { type Engine, SqlFixture } from '../../support/fixtures/sql.fixture.js';

const LEASE_MS = 20_000;
const SHORT_MS = 1_000;
/** More waiters than fit into a row on MySQL. */
const WAITER_COUNT = 8;

describe.each<Engine>(['postgres', 'mariadb'])('%s: the queue of a key', (engine) => {
  let fixture: SqlFixture;

  beforeAll(async () => {
    fixture = await SqlFixture.start(engine);
  }, 120_000);
  afterAll(() => fixture.stop());

  const wait = (locker: Locker, key: string): Promise<Lease> => locker.acquire(key, { lease: LEASE_MS, wait: 20_000 });

  it('grants the key in request order, with growing tokens', async () => {
    const lease = await fixture.locker().acquire('order', { lease: LEASE_MS });
    const tokens = [lease.token];
    const turns: number[] = [];
    const waiting: Promise<unknown>[] = [];
    for (const turn of [0, 1, 2, 3]) {
      const takeTurn = async (): Promise<void> => {
        const next = await wait(fixture.locker(), 'order');
        turns.push(turn);
        tokens.push(next.token);
        await next.release();
      };
      waiting.push(takeTurn());
      await fixture.untilQueued('order', turn + 1);
    }
    await lease.release();
    await Promise.all(waiting);
    expect(turns).toEqual([0, 1, 2, 3]);
    expect(tokens).toEqual([...tokens].sort((a, b) => Number(a - b)));
    expect(new Set(tokens).size).toBe(tokens.length);
    expect(await fixture.row('order')).toMatchObject({ owner: null });
  });

  it('removes the queue entry of a waiter that gives up', async () => {
    const lease = await fixture.locker().acquire('left', { lease: LEASE_MS });
    const waiter = fixture.locker();
    await ensureConnected(waiter);
    for (const wait of [20, 50, 100]) {
      // On a busy machine, the backend may not have replied yet, which causes a different LockError.
      await expect(waiter.acquire('left', { wait })).rejects.toBeInstanceOf(LockError);
    }
    await fixture.untilQueued('left', 0);
    await lease.release();
    await (await waiter.acquire('left', { wait: 0 })).release();
  });

  describe('a lease that is shorter than a provisional grant expires on time', () => {
    const short = { lease: SHORT_MS, wait: 20_000 };

    async function expectShort(waiting: Promise<Lease>): Promise<void> {
      const lease = await waiting;
      const { expires_at: expiresAt } = await fixture.row(lease.key);
      // PostgreSQL rounds to the nearest ms.
      expect(Number(expiresAt) - Date.now()).toBeLessThanOrEqual(SHORT_MS + 1);
      await lease.release();
    }

    it('when its caller has waited', async () => {
      const lease = await wait(fixture.locker(), 'short');
      const waiting = fixture.locker().acquire('short', short);
      await fixture.untilHasWaiter('short');
      await lease.release();
      await expectShort(waiting);
    });

    it('when the previous local caller has released a long lease', async () => {
      const locker = fixture.locker();
      const lease = await wait(locker, 'behind');
      const waiting = locker.acquire('behind', short);
      const other = wait(fixture.locker(), 'behind');
      await fixture.untilQueued('behind', 1);
      await lease.release();
      expect(await fixture.ownerEntries('behind')).toHaveLength(1);
      await (await other).release();
      await expectShort(waiting);
    });

    it('when the previous local caller has given up its queue entry', async () => {
      const lease = await wait(fixture.locker(), 'given up');
      const [locker, controller] = [fixture.locker(), new AbortController()];
      const first = locker.acquire('given up', { lease: LEASE_MS, signal: controller.signal });
      const waiting = locker.acquire('given up', short);
      await fixture.untilQueued('given up', 1);
      controller.abort();
      await expect(first).rejects.toBeInstanceOf(LockError);
      await fixture.untilQueued('given up', 0);
      await lease.release();
      await expectShort(waiting);
    });
  });

  it('adds a refused owner to the queue once, without changing the current grant', async () => {
    const lease = await wait(fixture.locker(), 'join');
    const before = await fixture.row('join');
    const table = await fixture.table();
    for (const [joinsQueue, entryCount] of [
      [false, 1],
      [true, 2],
      [true, 2],
    ] as const) {
      expect(await table.acquire('join', 'waiter', 1, 2 * LEASE_MS, joinsQueue)).not.toHaveProperty('first');
      expect(await fixture.ownerEntries('join')).toHaveLength(entryCount);
    }
    expect({ ...(await fixture.row('join')), owner: before['owner'] }).toEqual(before);
    await table.dequeue?.('join', 'waiter');
    await table.close();
    await lease.release();
  });

  it('removes a waiter that gives up before the reply to its first attempt', async () => {
    const lease = await wait(fixture.locker(), 'early');
    const proxy = await fixture.proxy();
    const waiter = await ensureConnected(fixture.locker(proxy.url));
    proxy.add(latency({ latencyMs: 300 }), 'toClient');
    const controller = new AbortController();
    const waiting = waiter.acquire('early', { signal: controller.signal });
    await fixture.untilQueued('early', 1);
    controller.abort();
    await expect(waiting).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
    await fixture.untilQueued('early', 0);
    await lease.release();
  });

  it('serves every waiter when the queue overflows and wait markers keep erasing it', async () => {
    const lockers = Array.from({ length: WAITER_COUNT }, () => fixture.locker());
    let holders = 0;
    const turns = lockers.map(async (locker) => {
      for (let turn = 0; turn < 10; turn++) {
        await locker.using('crowd', { wait: 20_000 }, async () => {
          expect(++holders).toBe(1);
          await pause(1);
          holders--;
        });
      }
    });
    const finished = Promise.all(turns).then(() => true);
    // Imitates the wait markers of readers and of waiters with a short lease.
    while (!(await Promise.race([finished, pause(5)]))) {
      await fixture.sql(
        `UPDATE nestjs_locked SET wanted_until = expires_at + 1000 WHERE name = 'crowd' AND expires_at > 0`,
      );
    }
  });
});
