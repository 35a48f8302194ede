import { setTimeout as pause } from 'node:timers/promises';
import { PROVISIONAL_GRANT_MS } from '../../../lib/backends/sql/table/lock-row.js';
import { type Lease, LockError, type Locker } from '../../../lib/core/index.js';
import { connected } from '../../support/clients/connected.js';
import { latency } from '../../support/proxy/toxics.js';
import { type Engine, SqlStage } from '../../support/stages/sql.stage.js';

const LEASE_MS = 20_000;
const SHORT_MS = 1_000;
/** More than the rows of MySQL have names for. */
const CROWD = 8;

describe.each<Engine>(['postgres', 'mariadb'])('%s: the queue of a key', (engine) => {
  let stage: SqlStage;

  beforeAll(async () => {
    stage = await SqlStage.start(engine);
  }, 120_000);
  afterAll(() => stage.stop());

  const wait = (locker: Locker, key: string): Promise<Lease> => locker.acquire(key, { lease: LEASE_MS, wait: 20_000 });

  it('passes the key on in the order of asking, and tokens grow', async () => {
    const lease = await stage.locker().acquire('order', { lease: LEASE_MS });
    const tokens = [lease.token];
    const turns: number[] = [];
    const waiting: Promise<unknown>[] = [];
    for (const turn of [0, 1, 2, 3]) {
      const takeTurn = async (): Promise<void> => {
        const next = await wait(stage.locker(), 'order');
        turns.push(turn);
        tokens.push(next.token);
        await next.release();
      };
      waiting.push(takeTurn());
      await stage.untilQueued('order', turn + 1);
    }
    await lease.release();
    await Promise.all(waiting);
    expect(turns).toEqual([0, 1, 2, 3]);
    expect(tokens).toEqual([...tokens].sort((a, b) => Number(a - b)));
    expect(new Set(tokens).size).toBe(tokens.length);
    expect(await stage.row('order')).toMatchObject({ owner: null });
  });

  it('who gives up leaves no name behind', async () => {
    const lease = await stage.locker().acquire('left', { lease: LEASE_MS });
    const waiter = stage.locker();
    await connected(waiter);
    for (const wait of [20, 50, 100]) {
      // On a busy machine the store may not have answered by then, which is another error.
      await expect(waiter.acquire('left', { wait })).rejects.toBeInstanceOf(LockError);
    }
    await stage.untilQueued('left', 0);
    await lease.release();
    await (await waiter.acquire('left', { wait: 0 })).release();
  });

  it('a waiter that has died holds the next one up for a moment only', async () => {
    const lease = await stage.locker().acquire('dead', { lease: LEASE_MS });
    const table = await stage.table();
    await table.acquire('dead', 'killed', 1, LEASE_MS, true);
    await table.close();
    const waiting = wait(stage.locker(), 'dead');
    await stage.untilQueued('dead', 2);
    await lease.release();
    const released = performance.now();
    const next = await waiting;
    expect(performance.now() - released).toBeGreaterThan(PROVISIONAL_GRANT_MS / 2);
    expect(performance.now() - released).toBeLessThan(4 * PROVISIONAL_GRANT_MS);
    await next.release();
  });

  describe('a lease that is shorter than a grant from the queue ends in time', () => {
    const short = { lease: SHORT_MS, wait: 20_000 };

    async function expectShort(waiting: Promise<Lease>): Promise<void> {
      const lease = await waiting;
      const { expires_at: expiresAt } = await stage.row(lease.key);
      // PostgreSQL rounds to the nearest ms.
      expect(Number(expiresAt) - Date.now()).toBeLessThanOrEqual(SHORT_MS + 1);
      await lease.release();
    }

    it('when its caller has waited', async () => {
      const lease = await wait(stage.locker(), 'short');
      const waiting = stage.locker().acquire('short', short);
      await stage.untilAwaited('short');
      await lease.release();
      await expectShort(waiting);
    });

    it('when the caller before it has released a long lease', async () => {
      const locker = stage.locker();
      const lease = await wait(locker, 'behind');
      const waiting = locker.acquire('behind', short);
      const other = wait(stage.locker(), 'behind');
      await stage.untilQueued('behind', 1);
      await lease.release();
      expect(await stage.names('behind')).toHaveLength(1);
      await (await other).release();
      await expectShort(waiting);
    });

    it('when the caller before it has given up its place', async () => {
      const lease = await wait(stage.locker(), 'given up');
      const [locker, patience] = [stage.locker(), new AbortController()];
      const first = locker.acquire('given up', { lease: LEASE_MS, signal: patience.signal });
      const waiting = locker.acquire('given up', short);
      await stage.untilQueued('given up', 1);
      patience.abort();
      await expect(first).rejects.toBeInstanceOf(LockError);
      await stage.untilQueued('given up', 0);
      await lease.release();
      await expectShort(waiting);
    });
  });

  it('adds a refused owner to the queue once, without changing the current grant', async () => {
    const lease = await wait(stage.locker(), 'join');
    const before = await stage.row('join');
    const table = await stage.table();
    for (const [joinsQueue, names] of [
      [false, 1],
      [true, 2],
      [true, 2],
    ] as const) {
      expect(await table.acquire('join', 'waiter', 1, 2 * LEASE_MS, joinsQueue)).not.toHaveProperty('first');
      expect(await stage.names('join')).toHaveLength(names);
    }
    expect({ ...(await stage.row('join')), owner: before['owner'] }).toEqual(before);
    await table.dequeue?.('join', 'waiter');
    await table.close();
    await lease.release();
  });

  it('queues a waiter whose request has passed a wrapper that does not know `joinsQueue`', async () => {
    const lease = await wait(stage.locker(), 'wrapped');
    const locker = stage.locker();
    const acquire = locker.backend.acquire.bind(locker.backend);
    locker.backend.acquire = ({ key, owner, leaseMs, turns, mode, mayWait, signal }) =>
      acquire({ key, owner, leaseMs, turns, mode, mayWait, signal });
    const waiting = wait(locker, 'wrapped');
    await stage.untilQueued('wrapped', 1);
    await lease.release();
    expect(await (await waiting).release()).toEqual({ released: true });
  });

  it('removes a waiter that gives up before the reply to its first attempt', async () => {
    const lease = await wait(stage.locker(), 'early');
    const proxy = await stage.proxy();
    const waiter = await connected(stage.locker(proxy.url));
    proxy.add(latency({ latencyMs: 300 }), 'toClient');
    const caller = new AbortController();
    const waiting = waiter.acquire('early', { signal: caller.signal });
    await stage.untilQueued('early', 1);
    caller.abort();
    await expect(waiting).rejects.toMatchObject({ code: 'LOCK_ABORTED' });
    await stage.untilQueued('early', 0);
    await lease.release();
  });

  it('everybody gets the key, however many wait, and whatever kind of word others leave', async () => {
    const lockers = Array.from({ length: CROWD }, () => stage.locker());
    let inside = 0;
    const turns = lockers.map(async (locker) => {
      for (let turn = 0; turn < 10; turn++) {
        await locker.using('crowd', { wait: 20_000 }, async () => {
          expect(++inside).toBe(1);
          await pause(1);
          inside--;
        });
      }
    });
    const isOver = Promise.all(turns).then(() => true);
    // As version 0.1.0 does.
    while (!(await Promise.race([isOver, pause(5)]))) {
      await stage.sql(
        `UPDATE nestjs_locked SET wanted_until = expires_at + 1000 WHERE name = 'crowd' AND expires_at > 0`,
      );
    }
  });
});
