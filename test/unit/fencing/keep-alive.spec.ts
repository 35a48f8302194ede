// When a joined method's turn starts with a trivial query. Fake locks have a lease of 10 s, and timers imitate the work.
import { jest } from '@jest/globals';
import { currentLease, Locked } from 'nestjs-locked';
import { bindLocks } from 'nestjs-locked/testing';
import type { HeldLease } from '../../../lib/core/lease/held-lease.js';
import { PendingWork } from '../../../lib/core/util/pending-work.js';
import { UnitOfWork } from '../../../lib/fencing/transaction/scope/unit-of-work.js';

type Work = () => unknown;

interface Connection {
  /** The reply to a trivial query. */
  readonly reply?: () => Promise<unknown>;
  readonly queries?: PendingWork;
}

class Shop {
  @Locked('a', { transaction: true })
  async outer(work: Work): Promise<unknown> {
    return await work();
  }

  @Locked('a', { transaction: true, reentrant: true, wait: '1m' })
  async part(work: Work): Promise<unknown> {
    return await work();
  }
}

let shop: Shop;

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const inParallel = (...works: Work[]) => Promise.all(works.map((work) => shop.part(work)));
const repeat = (count: number, work: Work): Work[] => Array.from({ length: count }, () => work);

/** Returns the outcome of the transaction, and the times of its trivial queries in tenths of a second. */
async function run(work: Work, { reply = () => Promise.resolve(), queries }: Connection = {}) {
  const start = performance.now();
  const pings: number[] = [];
  const call = shop.outer(() => {
    const sendStatement = () => {
      pings.push(Math.round((performance.now() - start) / 100));
      return reply();
    };
    UnitOfWork.current()!.connection.attach({ sendStatement, queries });
    return work();
  });
  const outcome = call.then(
    () => 'committed',
    (error: unknown) => (error as { code?: string }).code ?? (error as Error).message,
  );
  await jest.advanceTimersByTimeAsync(60_000);
  return { outcome: await outcome, pings };
}

beforeEach(() => {
  jest.useFakeTimers({ doNotFake: ['nextTick', 'queueMicrotask'] });
  shop = bindLocks(new Shop());
});
afterEach(() => jest.useRealTimers());

describe('a trivial query', () => {
  it('starts a turn after each tenth of a lease without a query', async () => {
    const result = await run(() => inParallel(...repeat(10, () => sleep(300))));
    expect(result).toEqual({ outcome: 'committed', pings: [12, 24] });
  });

  it('is not sent for a part that did not have to wait', async () => {
    const result = await run(async () => {
      for (let count = 0; count < 3; count++) await shop.part(() => sleep(2_000));
    });
    expect(result).toEqual({ outcome: 'committed', pings: [] });
  });

  it('is not sent while the parts send queries of their own', async () => {
    const queries = new PendingWork();
    const query = async () => {
      queries.start();
      queries.end();
      await sleep(900);
    };
    const result = await run(() => inParallel(...repeat(5, query)), { queries });
    expect(result).toEqual({ outcome: 'committed', pings: [] });
  });

  it('is not sent after a lost lease', async () => {
    const result = await run(() => {
      setTimeout((lease) => (lease as HeldLease).loseAndFreeKey('maxHold'), 3_000, currentLease());
      return inParallel(...repeat(4, () => sleep(2_000)));
    });
    expect(result).toEqual({ outcome: 'LOCK_LOST', pings: [20] });
  });

  it('is not sent after a failure', async () => {
    const fail = () => sleep(2_000).then(() => Promise.reject(new Error('declined')));
    expect(await run(() => inParallel(fail, () => 0))).toEqual({ outcome: 'declined', pings: [] });
  });

  it('is not sent again after it has failed, and leaves the outcome to the commit', async () => {
    const refuse = () => Promise.reject(new Error('aborted'));
    const result = await run(() => inParallel(...repeat(4, () => sleep(2_000))), { reply: refuse });
    expect(result).toEqual({ outcome: 'committed', pings: [20] });
  });

  it('holds up only one part, for a limited time, if the connection is occupied', async () => {
    const neverReply = () => new Promise(() => undefined);
    const result = await run(() => inParallel(...repeat(4, () => sleep(2_000))), { reply: neverReply });
    expect(result).toEqual({ outcome: 'committed', pings: [20] });
  });
});
