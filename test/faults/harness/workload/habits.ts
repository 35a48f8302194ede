import { setTimeout as sleep } from 'node:timers/promises';
import type { CallOptions, Lease } from 'nestjs-locked/core';
import { LockAbortedError, LockUsageError } from 'nestjs-locked/core';
import type { Call } from './call.js';
import type { Locks } from '../client/locks.js';
import type { Habit, Task } from './task.js';

type HabitOf = (call: Call, locks: Locks, task: Task) => Promise<void>;

/** What users do with our own library beside taking a key, working, and giving it back. */
export const HABITS: Record<Exclude<Habit, 'plain'>, HabitOf> = {
  async tries(call, locks) {
    call.asked(0);
    const lease = await locks.locker.tryAcquire(call.key);
    if (!lease) {
      call.refused('LOCK_BUSY');
      return;
    }
    const held = locks.held(lease);
    call.granted(held);
    await call.work(held);
    await call.release(held);
  },

  /** Whoever hangs up while waiting is told soon, and what was granted in that moment is given back. */
  async aborts(call, locks, { waitMs }) {
    const hangUp = new AbortController();
    call.asked(waitMs);
    const timer = setTimeout(() => call.hangsUp(hangUp), call.random() * 20);
    try {
      const held = await locks.acquire(call.key, hangUp.signal);
      call.granted(held);
      await call.release(held);
    } catch (error) {
      if (error instanceof LockAbortedError) {
        if (hangUp.signal.aborted) call.did('aborts');
        else call.complain('nobody had aborted it');
      }
      throw error;
    } finally {
      clearTimeout(timer);
    }
  },

  async reads(call, locks, { waitMs }) {
    await share(call, locks, { wait: waitMs, mode: 'shared' }, MANY);
  },

  /** Some want the key alone. */
  async permits(call, locks, { waitMs }) {
    const isAlone = call.random() < 0.2;
    await share(call, locks, { wait: waitMs, ...(isAlone ? {} : { permits: PERMITS }) }, isAlone ? undefined : PERMITS);
  },

  /** The user's own error comes out, unchanged, whatever the store is up to. */
  async throws(call, locks, { waitMs }) {
    const own = new Error('of the user');
    call.asked(waitMs);
    const work = async (lease: Lease): Promise<never> => {
      await inside(call, locks, lease);
      throw own;
    };
    const thrown: unknown = await locks.locker.using(call.key, work).catch((error: unknown) => error);
    if (thrown === own) {
      call.did('throws');
      return;
    }
    if (!call.wasGranted) throw thrown;
    call.complain(`the error of the work became ${String(thrown)}`);
  },

  async 'releases-twice'(call, locks, { waitMs }) {
    call.asked(waitMs);
    const lease = await locks.locker.acquire(call.key);
    const held = locks.held(lease);
    call.granted(held);
    await call.work(held);
    const [first, second] = await Promise.all([call.release(held), held.release().catch(() => undefined)]);
    const third = await held.release().catch(() => undefined);
    call.did('releases-twice');
    if (first !== second || second !== third) call.complain(`released: ${first}, then ${second}, then ${third}`);
  },

  /** Siblings join the lease above them, in turns; taking an own key again would wait for itself. */
  async joins(call, locks, { waitMs }) {
    call.asked(waitMs);
    await locks.locker.using(call.key, { onLost: 'return' }, async (outer) => {
      let inSibling = 0;
      let ran = 0;
      const sibling = async (lease: Lease): Promise<void> => {
        if (++inSibling > 1) call.complain('two siblings were let in at once');
        if (lease.token !== outer.token && !outer.signal.aborted) call.complain('a joined lease has another token');
        await sleep(call.random() * 5);
        inSibling--;
        ran++;
      };
      await inside(call, locks, outer, async () => {
        const joined = await Promise.allSettled([1, 2, 3].map(() => locks.locker.using(call.key, sibling)));
        for (const one of joined) {
          // One that was in when the lease was lost is told so; before that, nobody is.
          if (one.status === 'rejected' && !outer.signal.aborted) call.complain(`a sibling: ${String(one.reason)}`);
        }
        if (joined.every(({ status }) => status === 'fulfilled')) {
          if (ran === joined.length) call.did('joins');
          else call.complain(`of ${joined.length} siblings ${ran} ran`);
        }
        const again = await locks.locker.acquire(call.key).catch((error: unknown) => error);
        if (again instanceof LockUsageError || outer.signal.aborted) await (again as Partial<Lease>).release?.();
        else call.complain('it did not refuse to wait for itself');
      });
    });
  },

  /** Work that hangs is bounded by `maxHold`: so short that all who hang at the end of a run are soon through. */
  async 'never-settles'(call, locks, { waitMs, leaseMs }) {
    call.asked(waitMs);
    await locks.locker.using(call.key, { maxHold: leaseMs / 2, onLost: 'return' }, async (lease) => {
      call.granted(locks.held(lease));
      await new Promise((resolve) => lease.signal.addEventListener('abort', resolve));
      call.did('never-settles');
    });
  },
};

/** More than there are clients. */
const MANY = 1_000;
const PERMITS = 2;

async function share(call: Call, locks: Locks, options: CallOptions, permits: number | undefined): Promise<void> {
  call.asked(Number(options.wait));
  const held = { ...locks.held(await locks.locker.acquire(call.key, options)), permits };
  call.granted(held);
  await call.read(held);
  await call.release(held);
}

async function inside(
  call: Call,
  locks: Locks,
  lease: Lease,
  more: () => Promise<void> = () => Promise.resolve(),
): Promise<void> {
  const held = locks.held(lease);
  call.granted(held);
  await call.work(held);
  await more();
  call.over(held);
}
