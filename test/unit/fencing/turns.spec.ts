// Fake locks share these rules with every client. Timers imitate the parts' work.
import { jest } from '@jest/globals';
import { Locked, type LockError } from 'nestjs-locked';
import { bindLocks, FakeLocks } from 'nestjs-locked/testing';
import { PendingWork } from '../../../lib/core/util/pending-work.js';
import { UnitOfWork } from '../../../lib/fencing/transaction/scope/unit-of-work.js';
import { captureWarnings } from '../../support/capture-warnings.js';
import { Gate } from '../../support/gate.js';
import { refusalOf } from '../../support/refusal-of.js';

type Work = () => unknown;

const HALF_LEASE_MS = 5_000;
const OVERLAP = expect.stringMatching(/\.outer has a joined method .* at the same time is unsafe/);

const warnings = captureWarnings();
let shop: InstanceType<ReturnType<typeof defineShop>>;
let log: unknown[];
let abort: AbortController;
let count = 0;

function defineShop() {
  abort = new AbortController();
  const joins = { transaction: true, reentrant: true } as const;
  class Shop {
    static {
      Object.defineProperty(this, 'name', { value: `Shop${++count}` });
    }

    @Locked((keys: string[]) => keys, { transaction: true })
    async outer(_keys: string[], work: Work): Promise<unknown> {
      return await work();
    }

    @Locked('<0>', joins)
    async part(_key: string, work: Work): Promise<unknown> {
      return await work();
    }

    @Locked('<0>', { ...joins, wait: 0, onBusy: 'skip' })
    async skipping(_key: string, work: Work): Promise<unknown> {
      return await work();
    }

    @Locked('<0>', { ...joins, wait: '1s', onBusy: (busy, _key: string, work: Work) => log.push(busy.code) && work() })
    async impatient(_key: string, work: Work): Promise<unknown> {
      return await work();
    }

    // The types omit this option, which a handler gets from its request.
    @Locked('<0>', { ...joins, signal: abort.signal } as typeof joins)
    async abortable(_key: string, work: Work): Promise<unknown> {
      return await work();
    }
  }
  return Shop;
}

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** Returns work that logs its start and its end. */
const step = (name: string, work: Work) => async () => {
  log.push(`${name} starts`);
  await work();
  log.push(`${name} ends`);
};
const takes = (name: string, ms: number) => step(name, () => sleep(ms));
const inOrder = (...names: string[]) => names.flatMap((name) => [`${name} starts`, `${name} ends`]);

/** Imitates a client that shows its queries. */
function showQueries(): void {
  UnitOfWork.current()!.connection.attach({ queries: new PendingWork() });
}

/** Runs the calls in parallel in one transaction, and lets the time pass. */
async function runAll(createCalls: () => Promise<unknown>[], keys = ['a', 'b', 'c']): Promise<unknown> {
  const call = shop.outer(keys, () => Promise.all(createCalls())).catch((error: unknown) => error);
  await jest.advanceTimersByTimeAsync(200_000);
  return await call;
}

beforeEach(() => {
  jest.useFakeTimers({ doNotFake: ['nextTick', 'queueMicrotask'] });
  shop = bindLocks(new (defineShop())());
  log = [];
});
afterEach(() => jest.useRealTimers());

describe('parts with the same parent', () => {
  it('never overlap while they keep ending, for longer than their `wait` and the lease', async () => {
    const keys = Array.from({ length: 60 }, (_, i) => `item${i}`);
    const result = await runAll(() => keys.map((key) => shop.part(key, takes(key, 300))), keys);
    expect(result).toHaveLength(keys.length);
    expect([log, warnings]).toEqual([inOrder(...keys), []]);
  });

  it('do not overlap while the children of one keep ending', async () => {
    const children = async () => {
      for (let i = 0; i < 4; i++) await shop.part('c', () => sleep(HALF_LEASE_MS / 2));
    };
    await runAll(() => [shop.part('a', step('a', children)), shop.part('b', takes('b', 1))]);
    expect([log, warnings]).toEqual([inOrder('a', 'b'), []]);
  });

  it('do not overlap during a slow query, or soon after it', async () => {
    const query = async () => {
      const queries = new PendingWork();
      UnitOfWork.current()!.connection.attach({ queries });
      queries.start();
      await sleep(3 * HALF_LEASE_MS);
      queries.end();
      await sleep(HALF_LEASE_MS - 100);
    };
    await runAll(() => [shop.part('a', step('a', query)), shop.part('b', takes('b', 1))]);
    expect([log, warnings]).toEqual([inOrder('a', 'b'), []]);
  });

  it('do not overlap, and are not refused, if one is slow with a client that hides its queries', async () => {
    await runAll(() => [shop.part('a', takes('a', 60_000)), shop.part('b', takes('b', 1))]);
    expect([log, warnings]).toEqual([inOrder('a', 'b'), []]);
  });

  it('do not overlap, and are not refused, if one sends no query for almost a lease length', async () => {
    await runAll(
      () => (showQueries(), [shop.part('a', takes('a', 1.9 * HALF_LEASE_MS)), shop.part('b', takes('b', 1))]),
    );
    expect([log, warnings]).toEqual([inOrder('a', 'b'), []]);
  });

  it('fail the call after a lease length without a query, even if it catches the refusal', async () => {
    const refused = () => shop.part('b', takes('b', 1)).catch(() => log.push('b is refused'));
    const result = await runAll(() => (showQueries(), [shop.part('a', takes('a', 2.5 * HALF_LEASE_MS)), refused()]));
    expect(result).toMatchObject(refusalOf('fencing-overlapping-parts'));
    expect([log, warnings]).toEqual([['a starts', 'b is refused', 'a ends'], []]);
  });

  it('fail the call if they wait for each other', async () => {
    const gate = new Gate();
    const result = await runAll(() => [shop.part('a', () => gate.pass()), shop.part('b', () => gate.open())]);
    expect(result).toMatchObject(refusalOf('fencing-overlapping-parts'));
  });

  it('may be more than the quota of waiters for one key', async () => {
    const ids = Array.from({ length: 2_000 }, (_, i) => i);
    expect(await runAll(() => ids.map((id) => shop.part('a', () => id)))).toEqual(ids);
  });
});

describe('parts that `strict` allows to overlap', () => {
  beforeEach(() => {
    shop = bindLocks(new (defineShop())(), new FakeLocks({ strict: { allow: ['fencing-overlapping-parts'] } }));
  });

  it('overlap with a warning after half a lease if they wait for each other', async () => {
    const gate = new Gate();
    const start = performance.now();
    const open = (): void => {
      log.push(performance.now() - start >= HALF_LEASE_MS);
      gate.open();
    };
    await runAll(() => [shop.part('a', () => gate.pass()), shop.part('b', open), shop.part('c', takes('c', 1))]);
    expect([log, warnings]).toEqual([[true, ...inOrder('c')], [OVERLAP]]);
  });

  it('do not overlap if only the children of one wait for each other', async () => {
    const gate = new Gate();
    const children = () => Promise.all([shop.part('a', () => gate.pass()), shop.part('c', () => gate.open())]);
    await runAll(() => [shop.part('a', step('a', children)), shop.part('b', takes('b', 1))]);
    expect([log, warnings]).toEqual([inOrder('a', 'b'), [OVERLAP]]);
  });

  it('never overlap on a common key, but let a later one pass', async () => {
    await runAll(() => [
      shop.part('a', takes('a', 7_000)),
      shop.part('a', takes('a2', 1)),
      shop.part('b', takes('b', 1)),
    ]);
    expect([log, warnings]).toEqual([['a starts', ...inOrder('b'), 'a ends', ...inOrder('a2')], [OVERLAP]]);
  });
});

describe('a call that waits for its turn', () => {
  it('is not busy behind parts on other keys', async () => {
    await runAll(() => [
      shop.part('a', takes('a', 2_000)),
      shop.skipping('b', takes('b', 1)),
      shop.impatient('c', takes('c', 1)),
    ]);
    expect(log).toEqual(inOrder('a', 'b', 'c'));
  });

  it('is busy behind a part on its key, whether that is running or waiting', async () => {
    await runAll(() => ['a', 'a', 'b', 'b'].map((key) => shop.skipping(key, takes(key, 1))));
    expect(log).toEqual(inOrder('a', 'b'));
  });

  it('is not busy after a part on its key has returned', async () => {
    await runAll(() => [shop.skipping('a', takes('a', 1)).then(() => shop.skipping('a', takes('a2', 1)))]);
    expect(log).toEqual(inOrder('a', 'a2'));
  });

  it('keeps its `wait` behind a part on its key, and its onBusy may call another part', async () => {
    await runAll(() => [shop.part('a', takes('a', 2_000)), shop.impatient('a', () => shop.part('b', takes('b', 1)))]);
    expect([log, warnings]).toEqual([['a starts', 'LOCK_TIMEOUT', 'a ends', ...inOrder('b')], []]);
  });

  it('does not time out while the part on its key is itself waiting', async () => {
    await runAll(() => [
      shop.part('b', takes('b', 2_000)),
      shop.part('a', takes('a', 500)),
      shop.impatient('a', takes('a2', 1)),
    ]);
    expect(log).toEqual(inOrder('b', 'a', 'a2'));
  });

  it('adds up the time of the parts on its key', async () => {
    await runAll(() => [
      shop.part('a', takes('a', 700)),
      shop.part('a', takes('a2', 700)),
      shop.impatient('a', () => 0),
    ]);
    expect(log).toEqual([...inOrder('a'), 'a2 starts', 'LOCK_TIMEOUT', 'a2 ends']);
  });

  it('does not time out once the part on its key has ended', async () => {
    await runAll(() => [
      shop.part('a', takes('a', 500)),
      shop.part('b', takes('b', 2_000)),
      shop.impatient('a', takes('a2', 1)),
    ]);
    expect(log).toEqual(inOrder('a', 'b', 'a2'));
  });

  it('keeps its `signal` behind a part on its key', async () => {
    setTimeout(() => abort.abort(), 100);
    const aborted = () =>
      shop.abortable('a', takes('a2', 1)).catch((error: unknown) => log.push((error as LockError).code));
    await runAll(() => [shop.part('a', takes('a', 500)), aborted()]);
    expect(log).toEqual(['a starts', 'LOCK_ABORTED', 'a ends']);
  });
});

describe('the leftover branch of a recursive method, which is no retry', () => {
  async function callAfterRollback(delayMs: number): Promise<void> {
    const late = () => sleep(delayMs).then(() => shop.outer(['a'], () => log.push('stored')));
    await runAll(() => [late().catch((error: unknown) => log.push(error)), Promise.reject(new Error('declined'))]);
  }

  it('is refused after the rollback', async () => {
    await callAfterRollback(100);
    expect([log, warnings]).toMatchObject([[refusalOf('fencing-call-after-rollback')], []]);
  });

  it('only causes a warning after a lease length, because it may be a timer that lives on', async () => {
    await callAfterRollback(3 * HALF_LEASE_MS);
    expect([log, warnings]).toEqual([['stored'], [expect.stringContaining('after the rollback')]]);
  });
});
