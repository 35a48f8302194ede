/*
 * The wait of one event in the backlog: it waits for its turn, requests the lock, and repeats both until its handler starts.
 *
 * Usually only the first event of a queue has its turn. The next one follows when that handler starts, in time for a local
 * handover. As a result:
 *
 * - The events of a queue start in the order of their arrival, also across a backend outage.
 * - An outage costs one retry loop per queue, regardless of the number of events.
 * - The Locker sees one waiter per queue, so a burst for one key does not use up the quota of other callers.
 *
 * A local event must also run before the calls that its publisher makes afterwards. So the local events of one key all have
 * their turn, and the Locker keeps their order, until one of them has to retry. An event that then gets the lock ahead of
 * an earlier one releases it unused. Events with a list of keys always take turns, because the Locker keeps no order among
 * such calls.
 */

import { startListenerWarning } from '../../core/call/wait-warnings.js';
import { MAX_LEASE_MS } from '../../core/contract/deadline.js';
import { isLockError, LockAbortedError, LockTimeoutError } from '../../core/contract/errors.js';
import { getProbe } from '../../core/locker-probe.js';
import { isUnansweredTimeout } from '../../core/queue/key-requests.js';
import { systemClock } from '../../core/time/clock.js';
import { exponentialDelay, jittered, sleep } from '../../core/time/retry.js';
import { getLockerOptions } from '../service/locker.registry.js';
import type { Entry, EventQueue } from './event-queue.js';
import { getErrorContext, isPermanent, type LockAttempt, reportCall, reportRefusal } from './lock-attempt.js';
import { getMessageLog } from './message.log.js';

const FIRST_RETRY_MS = 50;
const MAX_RETRY_MS = 1_000;

/**
 * Thrown by an attempt that has got the lock ahead of an earlier event, so that it releases the lock and waits for its
 * turn. The error is shared, because every event of a burst can need it.
 */
const OUT_OF_TURN = new LockAbortedError({ cause: new Error('An earlier event has failed to get the lock.') });

/** What a wait needs of its backlog. */
interface BacklogState {
  readonly isLocal: boolean;
  /** Whether the shutdown has dropped the waiting events. */
  readonly isStopped: boolean;
}

export class EventWait {
  /** @param deadline in monotonic ms; can be `Infinity` */
  constructor(
    private readonly backlog: BacklogState,
    private readonly queue: EventQueue,
    private readonly entry: Entry,
    private readonly attempt: LockAttempt,
    private readonly deadline: number,
  ) {}

  /**
   * Runs the handler under its lock.
   *
   * @param leave removes the entry from its queue, and is called immediately before the handler
   */
  async run(leave: () => void): Promise<unknown> {
    const { queue, entry } = this;

    for (let retry = 0; ; retry++) {
      const isBehind = !queue.isTurnOf(entry);
      if (isBehind) await this.#waitForTurn();

      try {
        return await this.#requestLock(retry, leave);
      } catch (error) {
        if (error === OUT_OF_TURN) continue;
        // An entry leaves the queue when its handler starts, so a later error belongs to the handler.
        if (!queue.has(entry) || !this.#canRetry(error)) throw error;
        await this.#prepareRetry(error, retry, isBehind || retry > 0);
      }
    }
  }

  /** @throws if the event is cancelled, or reaches its deadline while another event is still ahead of it */
  async #waitForTurn(): Promise<void> {
    const { queue, entry, attempt } = this;
    // Warns if the event waits for a key that its own publisher holds. The Locker does that for other waiters, but it
    // does not see this event yet.
    const warning = startListenerWarning(attempt.locker, attempt.storeKeys, attempt.settings);
    await entry.waitForTurn(this.deadline);
    warning?.cancel();
    const waitedMs = systemClock.mono() - entry.since;

    if (entry.signal.aborted) {
      const error = new LockAbortedError({ ...getErrorContext(attempt), cause: entry.signal.reason });
      throw reportRefusal(attempt, error, waitedMs);
    }

    const { head } = queue;
    if (!head || head === entry) return;
    const { queues } = getProbe(attempt.locker);
    const firstCall = { ...head.settings, signal: head.signal };

    // During an outage the key is not known to be busy, so `onBusy` must not apply.
    if (queue.failure !== undefined && !queues.waitsForBusyKey(attempt.storeKeys, firstCall)) {
      throw reportCall(attempt, queue.failure as Error, waitedMs);
    }

    // The first event may still be waiting for the backend's reply, so its request decides between timeout and outage.
    const timeout = new LockTimeoutError(waitedMs, getErrorContext(attempt));
    const error = queues.explainExpiry(attempt.storeKeys, firstCall, timeout, queue.wasBusyFor(entry));
    throw reportRefusal(attempt, error, waitedMs);
  }

  #requestLock(retry: number, leave: () => void): Promise<unknown> {
    const { queue, entry, attempt } = this;
    const now = systemClock.mono();
    const waitMs = Math.min(MAX_LEASE_MS, Math.max(1, this.deadline - now));
    const queuedMs = retry === 0 ? now - entry.since : 0;
    // Exempts the event from the Locker's quota of waiters. All local events of a key wait in the Locker, and so does
    // the first event of each key list that contains the key. Those beyond the quota would keep retrying.
    const hasOwnQuota = this.backlog.isLocal || attempt.storeKeys.length > 1;

    const assertTurn = (): void => {
      if (!queue.isTurnOf(entry)) throw OUT_OF_TURN;
    };

    const start = (): void => {
      // With a shared lock, an earlier event can fail while this one begins its transaction.
      assertTurn();
      queue.recordAttempt(undefined);
      leave();
    };

    const underLock = async (work: () => unknown): Promise<unknown> => {
      assertTurn();

      try {
        return await work();
      } catch (error) {
        // The transaction has failed to begin, and the release is about to hand the lock to the next event.
        if (queue.has(entry)) queue.takeTurns();
        throw error;
      }
    };

    return attempt.run({ ...attempt.settings, waitMs, signal: entry.signal, queuedMs, hasOwnQuota }, start, underLock);
  }

  #canRetry(error: unknown): boolean {
    if (isPermanent(error) || this.backlog.isStopped) return false;
    const code = isLockError(error) ? error.code : undefined;
    if (code === 'LOCK_ABORTED' || code === 'LOCK_SHUTDOWN') return false;
    // The publisher has lost its lease, and may be waiting for this event.
    if (code === 'LOCK_LOST' && this.attempt.mayJoin) return false;
    // Only a quota that the application has set may drop an event.
    const { held, waiting } = getLockerOptions(this.attempt.locker).quota ?? {};
    return code !== 'LOCK_QUOTA' || this.entry.isUnacked || (held === undefined && waiting === undefined);
  }

  /**
   * Records a failed attempt, and backs off.
   *
   * @param hadWaited whether the event had waited before that attempt, which its error does not count
   * @throws if the event's wait has ended
   */
  async #prepareRetry(error: unknown, retry: number, hadWaited: boolean): Promise<void> {
    const { queue, entry, attempt, deadline } = this;
    const now = systemClock.mono();
    if (error instanceof LockTimeoutError && !isUnansweredTimeout(error)) queue.recordBusy(Math.min(now, deadline));
    // A timeout means "busy" only if the lock was seen to be busy during this event's wait. An earlier event may have
    // seen that, because an event that becomes the first just before its deadline gets no reply of its own.
    const isTimeout = error instanceof LockTimeoutError && queue.wasBusyFor(entry);
    if (!isTimeout && retry === 0) getMessageLog(attempt.locker).add(attempt.handler, 'delayed', error);
    queue.recordAttempt(isTimeout ? undefined : error);

    // An attempt waits for at most a day, so it can time out before the deadline.
    if (now >= deadline) {
      throw isTimeout && hadWaited ? new LockTimeoutError(now - entry.since, getErrorContext(attempt)) : error;
    }

    queue.takeTurns();
    const delayMs = jittered(exponentialDelay(retry, FIRST_RETRY_MS, MAX_RETRY_MS));
    await sleep(Math.min(delayMs, deadline - now), { signal: entry.signal, keepAlive: true });
    if (queue.failure !== undefined && systemClock.mono() >= deadline) throw error;
  }
}
