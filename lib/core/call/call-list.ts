import { LockShutdownError } from '../contract/errors.js';
import type { Settings } from '../contract/options.js';
import type { LockerContext } from '../lease/context.js';
import type { KeyQueueRegistry } from '../queue/key-queue-registry.js';
import { Fifo } from '../util/fifo.js';
import { Call } from './call.js';

/** The running calls of one Locker. Shutdown waits for them, and stops those that take too long. */
export class CallList {
  readonly #calls = new Fifo<Call>();
  #count = 0;

  constructor(
    private readonly context: LockerContext,
    private readonly queues: KeyQueueRegistry,
  ) {}

  start(kind: Call['kind'], settings: Settings): Call {
    return new Call(this.context, this.#calls, kind, settings, ++this.#count);
  }

  /**
   * Resolves when the calls that are running now have ended, and stops them after `timeoutMs`. It ignores `acquire()`,
   * whose caller may release only in a later shutdown hook. Of the calls that start later, it waits only for those that
   * wait for the holder that has started them, such as an event handler that waits for its publisher.
   */
  finishRunning(timeoutMs: number): Promise<void> {
    const last = this.#count;
    return this.#finish(
      (call) => call.kind !== 'manual' && (call.number <= last || call.awaitedLease !== undefined),
      timeoutMs,
    );
  }

  /**
   * Rejects the waiters, except those that finish the work of a running holder. Resolves when all calls have ended, and
   * stops them after `timeoutMs`.
   */
  finishAll(timeoutMs: number): Promise<void> {
    for (const queue of this.queues.values()) {
      queue.rejectWaiters(new LockShutdownError(), ({ awaitedLease }) => !awaitedLease?.isLive);
    }

    return this.#finish(() => true, timeoutMs);
  }

  async #finish(isAwaited: (call: Call) => boolean, timeoutMs: number): Promise<void> {
    let hasTimedOut = false;
    const findAwaited = (): Call[] =>
      [...this.#calls].filter((call) => (hasTimedOut ? call.isStopped : isAwaited(call)));

    const stop = (): void => {
      this.#stop(findAwaited());
      hasTimedOut = true;
    };

    const timer = this.context.clock.setTimer(stop, timeoutMs, true);

    for (let calls = findAwaited(); calls.length > 0; calls = findAwaited()) {
      await Promise.all(calls.map((call) => call.waitForEnd()));
    }

    timer.cancel();
  }

  /** A callback that is cut off may keep its key until that expires, so the callers that wait for the key are rejected. */
  #stop(calls: readonly Call[]): void {
    for (const call of calls) call.isStopped = true;
    const leases = calls.flatMap((call) => call.leases);
    const cutOffKeys = new Set(leases.filter(({ blocksKey }) => blocksKey).map(({ storeKey }) => storeKey));

    for (const queue of this.queues.values()) {
      const error = new LockShutdownError({ key: queue.storeKey, backend: this.context.backend.name });
      queue.rejectWaiters(error, (call) => call.isStopped || cutOffKeys.has(queue.storeKey));
    }

    for (const lease of leases) lease.cutOff();
    for (const call of calls) call.endExtension();
  }
}
