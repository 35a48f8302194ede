import { setTimeout as sleep } from 'node:timers/promises';
import type { CallOptions, Lease } from 'nestjs-locked/core';
import { LockAbortedError, LockUsageError } from 'nestjs-locked/core';
import type { Call } from './call.js';
import type { Locks } from '../client/locks.js';
import type { Scenario, WorkerConfig } from './worker-config.js';

type ScenarioRunner = (call: Call, locks: Locks, config: WorkerConfig) => Promise<void>;

/** The ways of using the library other than the plain sequence of acquire, work and release. */
export const SCENARIOS: Record<Exclude<Scenario, 'plain'>, ScenarioRunner> = {
  async tries(call, locks) {
    call.recordRequest(0);
    const lease = await locks.locker.tryAcquire(call.key);
    if (!lease) {
      call.recordFailure('LOCK_BUSY');
      return;
    }
    const held = locks.wrap(lease);
    call.recordGrant(held);
    await call.work(held);
    await call.release(held);
  },

  /** Aborts the call within 20 ms, and releases the key if it was granted anyway. */
  async aborts(call, locks, { waitMs }) {
    const controller = new AbortController();
    call.recordRequest(waitMs);
    const timer = setTimeout(() => call.abort(controller), call.random() * 20);
    try {
      const held = await locks.acquire(call.key, controller.signal);
      call.recordGrant(held);
      await call.release(held);
    } catch (error) {
      if (error instanceof LockAbortedError) {
        if (controller.signal.aborted) call.recordScenario('aborts');
        else call.reportViolation('rejected with LockAbortedError without an abort');
      }
      throw error;
    } finally {
      clearTimeout(timer);
    }
  },

  async reads(call, locks, { waitMs }) {
    await acquireAndRead(call, locks, { wait: waitMs, mode: 'shared' }, UNLIMITED);
  },

  /** Takes a semaphore permit, or in one of five calls an exclusive lock on the same key. */
  async permits(call, locks, { waitMs }) {
    const isExclusive = call.random() < 0.2;
    await acquireAndRead(
      call,
      locks,
      { wait: waitMs, ...(isExclusive ? {} : { permits: PERMITS }) },
      isExclusive ? undefined : PERMITS,
    );
  },

  /** The callback's error must reach the caller unchanged, whatever the state of the backend. */
  async throws(call, locks, { waitMs }) {
    const callbackError = new Error('thrown by the callback');
    call.recordRequest(waitMs);
    const work = async (lease: Lease): Promise<never> => {
      await workInCallback(call, locks, lease);
      throw callbackError;
    };
    const thrown: unknown = await locks.locker.using(call.key, work).catch((error: unknown) => error);
    if (thrown === callbackError) {
      call.recordScenario('throws');
      return;
    }
    if (!call.wasGranted) throw thrown;
    call.reportViolation(`the callback's error was replaced by ${String(thrown)}`);
  },

  async 'releases-twice'(call, locks, { waitMs }) {
    call.recordRequest(waitMs);
    const lease = await locks.locker.acquire(call.key);
    const held = locks.wrap(lease);
    call.recordGrant(held);
    await call.work(held);
    const [first, second] = await Promise.all([call.release(held), held.release().catch(() => undefined)]);
    const third = await held.release().catch(() => undefined);
    call.recordScenario('releases-twice');
    if (first !== second || second !== third)
      call.reportViolation(`repeated releases returned different results: ${first}, ${second}, ${third}`);
  },

  /**
   * Concurrent reentrant calls must share the outer lease, one at a time. A nested `acquire()` would deadlock and must
   * reject.
   */
  async shares(call, locks, { waitMs }) {
    call.recordRequest(waitMs);
    await locks.locker.using(call.key, { onLost: 'return' }, async (outer) => {
      let running = 0;
      let ran = 0;
      const reentrantCall = async (lease: Lease): Promise<void> => {
        if (++running > 1) call.reportViolation('two reentrant calls ran concurrently');
        if (lease.token !== outer.token && !outer.signal.aborted)
          call.reportViolation('a reentrant call got a different token');
        await sleep(call.random() * 5);
        running--;
        ran++;
      };
      await workInCallback(call, locks, outer, async () => {
        const results = await Promise.allSettled([1, 2, 3].map(() => locks.locker.using(call.key, reentrantCall)));
        for (const result of results) {
          // A reentrant call may only reject after the outer lease was lost.
          if (result.status === 'rejected' && !outer.signal.aborted)
            call.reportViolation(`a reentrant call rejected: ${String(result.reason)}`);
        }
        if (results.every(({ status }) => status === 'fulfilled')) {
          if (ran === results.length) call.recordScenario('shares');
          else call.reportViolation(`only ${ran} of ${results.length} reentrant calls ran`);
        }
        const nested = await locks.locker.acquire(call.key).catch((error: unknown) => error);
        if (nested instanceof LockUsageError || outer.signal.aborted) await (nested as Partial<Lease>).release?.();
        else call.reportViolation('a nested acquire() of the held key did not reject with LockUsageError');
      });
    });
  },

  /**
   * The callback hangs until `maxHold` ends the lease. The limit is short, so that the last calls of a run finish
   * quickly.
   */
  async 'never-settles'(call, locks, { waitMs, leaseMs }) {
    call.recordRequest(waitMs);
    await locks.locker.using(call.key, { maxHold: leaseMs / 2, onLost: 'return' }, async (lease) => {
      call.recordGrant(locks.wrap(lease));
      await new Promise((resolve) => lease.signal.addEventListener('abort', resolve));
      call.recordScenario('never-settles');
    });
  },

  /** The call hangs until it is revoked. It then takes up to 1.5 leases to stop, so it sometimes outlasts its lease. */
  async hangs(call, locks, { waitMs, leaseMs }) {
    call.recordRequest(waitMs);
    const lease = await locks.locker.acquire(call.key);
    const held = locks.wrap(lease);
    call.recordGrant(held);
    await call.work(held);
    while (!lease.signal.aborted && call.isScenarioActive('hangs')) await sleep(10);
    if (lease.signal.aborted) await sleep(1.5 * leaseMs * call.random());
    call.checkHeld(held);
    await call.release(held);
  },
};

/** The number of permits recorded for a shared lock: more than there are callers. */
const UNLIMITED = 1_000;
const PERMITS = 2;

async function acquireAndRead(
  call: Call,
  locks: Locks,
  options: CallOptions,
  permits: number | undefined,
): Promise<void> {
  call.recordRequest(Number(options.wait));
  const held = { ...locks.wrap(await locks.locker.acquire(call.key, options)), permits };
  call.recordGrant(held);
  await call.read(held);
  await call.release(held);
}

async function workInCallback(
  call: Call,
  locks: Locks,
  lease: Lease,
  beforeRelease: () => Promise<void> = () => Promise.resolve(),
): Promise<void> {
  const held = locks.wrap(lease);
  call.recordGrant(held);
  await call.work(held);
  await beforeRelease();
  call.recordRelease(held);
}
