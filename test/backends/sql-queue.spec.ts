import { setTimeout as pause } from 'node:timers/promises';
import { GRANT_MS } from '../../lib/backends/sql/lock-row.js';
import { keyHash } from '../../lib/backends/sql/wakes.js';
import { type Lease, LockError, type Locker } from '../../lib/core/index.js';
import { block } from '../../lib/testing/backend-suite.scene.js';
import { askUntil } from '../support/ask-until.js';
import { connected } from '../support/connected.js';
import { type Engine, SqlStage } from './sql.stage.js';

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

  /** Who has the key, and who waits for it. */
  const namesOf = async (key: string): Promise<readonly string[]> => {
    const { owner } = (await stage.row(key)) as { readonly owner?: string | null };
    return (owner ?? '').split('|').slice(0, -1);
  };

  const untilWaiting = (key: string, count: number): Promise<void> =>
    askUntil(`${String(count)} wait for ${key}`, async () => (await namesOf(key)).length === count + 1);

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
      await untilWaiting('order', turn + 1);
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
    await untilWaiting('left', 0);
    await lease.release();
    await (await waiter.acquire('left', { wait: 0 })).release();
  });

  it('a waiter that has died holds the next one up for a moment only', async () => {
    const lease = await stage.locker().acquire('dead', { lease: LEASE_MS });
    const table = await stage.table();
    await table.want('dead', { ms: 1, enoughMs: 0 }, 'who is killed now');
    await table.close();
    const waiting = wait(stage.locker(), 'dead');
    await untilWaiting('dead', 2);
    await lease.release();
    const released = performance.now();
    const next = await waiting;
    expect(performance.now() - released).toBeGreaterThan(GRANT_MS / 2);
    expect(performance.now() - released).toBeLessThan(4 * GRANT_MS);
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
      await untilWaiting('behind', 1);
      await lease.release();
      expect(await namesOf('behind')).toHaveLength(1);
      await (await other).release();
      await expectShort(waiting);
    });

    it('when the caller before it has given up its place', async () => {
      const lease = await wait(stage.locker(), 'given up');
      const [locker, patience] = [stage.locker(), new AbortController()];
      const first = locker.acquire('given up', { lease: LEASE_MS, signal: patience.signal });
      const waiting = locker.acquire('given up', short);
      await untilWaiting('given up', 1);
      patience.abort();
      await expect(first).rejects.toBeInstanceOf(LockError);
      await untilWaiting('given up', 0);
      await lease.release();
      await expectShort(waiting);
    });
  });

  it.each([
    ['a moment', 0.6, ['held']],
    // Who has not read by then that it has a whole lease is told that it may have lost it.
    ['longer than the first grant lasts', 1.5, ['held', 'lost']],
  ])('who computes for %s before it is confirmed has the key alone', async (_, part, states) => {
    const holder = await stage.contender();
    await holder.acquire('busy', { lease: LEASE_MS });
    const waiting = wait(stage.locker(), 'busy').then((next) => {
      block(part * GRANT_MS);
      return next;
    });
    await untilWaiting('busy', 1);
    await holder.release();
    const next = await waiting;
    const { expires_at: expiresAt } = await stage.row('busy');
    expect(Number(expiresAt)).toBeGreaterThan(Date.now() + LEASE_MS / 2);
    expect(await stage.tokenOf('busy')).toBe(next.token);
    expect(states).toContain(next.state);
    await next.release();
    await stage.clear();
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

describe('postgres: what others send to who waits', () => {
  let stage: SqlStage;
  beforeAll(async () => {
    stage = await SqlStage.start('postgres');
  }, 120_000);
  afterAll(() => stage.stop());

  it('grants nothing', async () => {
    const lease = await stage.locker().acquire('k', { lease: LEASE_MS });
    let isGranted = false;
    const waiting = stage
      .locker()
      .acquire('k', { wait: 20_000 })
      .then((next) => {
        isGranted = true;
        return next;
      });
    await stage.untilAwaited('k');
    const owner = /\|(.*)\|/.exec(String((await stage.row('k'))['owner']))?.[1];
    for (const text of [
      '',
      ' ',
      ' x y z',
      ` ${String(owner)}`,
      ` ${String(owner)} -1 x`,
      ' a 1 99999999999999999999',
    ]) {
      await stage.sql(`SELECT pg_notify('nestjs_locked', $1)`, [keyHash('k') + text]);
    }
    await pause(100);
    expect(isGranted).toBe(false);
    await lease.release();
    await (await waiting).release();
  });
});
