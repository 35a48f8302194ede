import { currentLease, type Locker, LockService } from 'nestjs-locked';
import { briefWork, createBarrier, noWork } from '../tools.js';
import { type Trial, use, type Use, type Uses } from '../trial.js';

/** The default allows 1,000 waiters for a key. */
const QUOTA = { quota: { waitingPerKey: 10_000 } };

function withLocker(size: number, run: (trial: Trial, locker: Locker) => Promise<unknown>): Use {
  return use(size, (trial) => run(trial, trial.createLocker(QUOTA)));
}

export const CALL_USES: Uses = {
  'n calls in turn on one key': withLocker(500, (t, locker) => t.inTurn(() => locker.using(t.key, noWork))),
  'n calls in turn on new keys': withLocker(500, (t, locker) => t.inTurn((key) => locker.using(key, noWork))),
  'n holders of different keys': withLocker(300, (t, locker) => t.atOnce((key) => locker.using(key, briefWork))),
  'n waiters for one key': withLocker(300, (t, locker) => t.atOnce(() => locker.using(t.key, noWork))),
  'n waiters in two Lockers': use(300, (t) => {
    const [even, odd] = [t.createLocker(QUOTA), t.createLocker(QUOTA)];
    return t.atOnce((_, id) => (id % 2 === 0 ? even : odd).using(t.key, noWork));
  }),
  'n waiters that one signal aborts': withLocker(100, async (t, locker) => {
    await locker.acquire(t.key);
    const controller = new AbortController();
    await t.measure(async () => {
      const calls = t.ids.map(() => locker.using(t.key, { signal: controller.signal }, noWork));
      await briefWork();
      controller.abort();
      await Promise.allSettled(calls);
    });
  }),
  'n waiters that time out': withLocker(100, async (t, locker) => {
    await locker.acquire(t.key);
    await t.atOnce(() => locker.using(t.key, { wait: 20, onBusy: 'skip' }, noWork));
  }),
  'n calls of `tryAcquire()` on a busy key': withLocker(200, async (t, locker) => {
    await locker.acquire(t.key);
    await t.inTurn(() => locker.tryAcquire(t.key));
  }),
  'n leases from `acquire()`': withLocker(300, (t, locker) =>
    t.atOnce(async (key) => await (await locker.acquire(key)).release()),
  ),
  'n holders through `LockService`': use(300, async (t) => {
    const locks = (await t.startApplication({})).get(LockService);
    await t.atOnce((key) => locks.using(key, briefWork));
  }),
  'a list of n keys': withLocker(300, (t, locker) => t.measure(() => locker.using(t.keys, noWork))),
  'a list of n keys with `wait: 0`': withLocker(300, (t, locker) =>
    t.measure(() => locker.using(t.keys, { wait: 0 }, noWork)),
  ),
  'a list of n keys and `currentLease()` for each': withLocker(300, (t, locker) =>
    t.measure(() => locker.using(t.keys, () => t.keys.map((key) => currentLease(key).token))),
  ),
  'n key lists with a common key': withLocker(100, (t, locker) =>
    t.atOnce((key) => locker.using([t.key, key], noWork)),
  ),
  'n waiters for 5 permits': withLocker(200, (t, locker) =>
    t.atOnce(() => locker.using(t.key, { permits: 5 }, briefWork)),
  ),
  'n holders of n permits': withLocker(100, (t, locker) => {
    const barrier = createBarrier(t.n);
    return t.atOnce(() => locker.using(t.key, { permits: t.n }, barrier));
  }),
  'n readers': withLocker(300, (t, locker) => t.atOnce(() => locker.using(t.key, { mode: 'shared' }, briefWork))),
  'n readers and writers': withLocker(200, (t, locker) =>
    t.atOnce((_, id) => locker.using(t.key, { mode: id % 5 === 0 ? 'exclusive' : 'shared' }, briefWork)),
  ),
};
