import {
  type AcquireRequest,
  type Busy,
  type Hold,
  isBusy,
  type LockBackend,
  type ReleaseRequest,
  type Wish,
} from '../contract/backend.js';
import type { TimerQueue } from '../util/timer-queue.js';
import { BackgroundWork } from './background-work.js';
import type { KeyQueueRequest } from './key-queue-request.js';
import type { MarkStore, ReadMark } from '../contract/marks.js';
import { LockOptionsError, LockShutdownError } from '../contract/errors.js';
import { type CallHandlers, BackendCall, toLockError } from './backend-call.js';

/** A store that fails is asked for so long to take a place back. */
const PLACE_MS = 10_000;

/**
 * Wraps a backend so that every call has a timeout, because drivers can hang, and every driver error becomes a LockBackendError.
 * Releases and cancellations that fail are retried in the background.
 */
export class BackendClient {
  readonly background: BackgroundWork;
  #closed = false;

  constructor(
    readonly backend: LockBackend,
    private readonly clock: TimerQueue,
  ) {
    this.background = new BackgroundWork(clock);
  }

  /**
   * A grant that comes after the bound is given back. A store that queues waits as long as the signal lets it, and has
   * to answer within the bound from then on.
   */
  acquire(request: KeyQueueRequest, outcome: CallHandlers<Hold | Busy>): void {
    const { key } = request;
    const answer = this.#start(key, () => this.backend.acquire(request));
    const call = new BackendCall(this.backend.name, 'acquire', key, answer, outcome);
    if (this.backend.hasTimeouts) return;
    const bound = (): void => {
      call.startTimeout(this.clock, () => {
        const undo = async (late: Hold | Busy): Promise<void> => {
          if (!isBusy(late)) await this.release(key, late, { used: 0 });
          else if (request.joinsQueue) await this.cancelQueueEntry(key, request.owner);
        };
        void this.background.track(answer.then(undo).catch(() => undefined));
      });
    };
    if (this.backend.waits && request.mayWait) request.cancellation.onAbort(bound);
    else bound();
  }

  /** Settles when the key may be free. Who gives up takes back its word in the store: that, too, ends before the store is closed. */
  waitForRelease(key: string, signal: AbortSignal, since: number, wish?: Wish | AcquireRequest): Promise<void> {
    const none = (): Promise<void> => Promise.reject(new Error('no hints'));
    return this.background.track(this.#start(key, () => this.backend.freed?.(key, signal, since, wish) ?? none()));
  }

  release(key: string, hold: Hold, how: ReleaseRequest): Promise<boolean> {
    return new Promise((resolve, reject) => this.releaseWithHandlers(key, hold, how, { resolve, reject }));
  }

  /** As {@link release}, without a promise. */
  releaseWithHandlers(key: string, hold: Hold, how: ReleaseRequest, outcome: CallHandlers<boolean>): void {
    const answer = this.#start(key, () => hold.release(how));
    this.#tell('release', key, answer, outcome);
  }

  /** Repeats a release whose outcome is unknown, until the lease has ended by itself; once more when all closes. */
  async retryRelease(key: string, hold: Hold, how: () => ReleaseRequest, until: number): Promise<void> {
    await this.background.track(this.background.retryUntil(() => this.release(key, hold, how()), until));
  }

  /** Releases a hold at the monotonic time `at`, never earlier, and retries until `until`. If all closes first, it is left to expire. */
  releaseAt(key: string, hold: Hold, how: ReleaseRequest, at: number, until: number): Promise<void> {
    const attempt = (): Promise<boolean> => this.release(key, hold, how);
    const releaseWhenDue = async (): Promise<void> => {
      await this.background.delay(at - this.clock.mono());
      if (!this.background.isClosing()) await attempt().catch(() => this.background.retryUntil(attempt, until));
    };
    return this.background.track(releaseWhenDue());
  }

  /**
   * Renews a hold and waits for the reply. A renewal is idempotent, so a failed one is retried once.
   *
   * @param sent a renewal that is already in flight, to be used as the first attempt
   * @returns the new deadline, or `false` if the hold has expired
   */
  confirm(key: string, hold: Hold, leaseMs: number, sent?: Promise<number | false>): Promise<number | false> {
    const attempt = (renewal = this.renew(key, hold, leaseMs)): Promise<number | false> =>
      new Promise((resolve, reject) => {
        new BackendCall(this.backend.name, 'renew', key, renewal, { resolve, reject }).startTimeout(this.clock);
      });
    return attempt(sent).catch(() => attempt());
  }

  /**
   * Takes back what `owner` may have been granted; again and again while the store cannot be reached, until the lease has
   * ended by itself, because nobody else could have the key meanwhile.
   */
  abandon(key: string, owner: string, leaseMs: number, wish: Wish): Promise<void> {
    const until = this.clock.mono() + leaseMs;
    const attempt = (): Promise<void> => this.#call('abandon', key, () => this.backend.abandon(key, owner, wish));
    return this.background.track(attempt().catch(() => this.background.retryUntil(attempt, until)));
  }

  /** Takes back the place of `owner` in the queue, and what was granted to it. */
  cancelQueueEntry(key: string, owner: string): Promise<void> {
    return this.abandon(key, owner, PLACE_MS, { mode: 'exclusive' });
  }

  /** @throws LockOptionsError when it keeps no marks */
  readMark(key: string): Promise<ReadMark> {
    const marks = this.#marks(key);
    return this.#call('read a mark', key, () => marks.read(key));
  }

  replaceMark(key: string, expected: string | undefined, text: string, keepMs?: number): Promise<boolean> {
    const marks = this.#marks(key);
    return this.#call('put a mark', key, () => marks.replace(key, expected, text, keepMs));
  }

  ping(): Promise<void> {
    return this.#call('ping', undefined, () => this.backend.ping());
  }

  async close(): Promise<void> {
    await this.background.close();
    const closing = this.#call('close', undefined, async () => this.backend.close?.());
    this.#closed = true;
    await closing;
  }

  /**
   * A session is renewed by the store's client; an answer of the store shows that it lives. Bounded by the hold, whose
   * renewals have less time than other calls.
   */
  async renew(key: string, hold: Hold, leaseMs: number): Promise<number | false> {
    try {
      return await this.#start(key, async () => {
        if (hold.renew) return await hold.renew(leaseMs);
        await this.backend.ping();
        return hold.deadline;
      });
    } catch (cause) {
      throw toLockError(this.backend.name, 'renew', key, cause);
    }
  }

  /** Whether further readers may begin in a hold that this process has. */
  admitsReaders(key: string, hold: Hold): Promise<boolean> {
    if (!hold.admits) return Promise.resolve(false);
    return this.#call('say whether others wait', key, () => hold.admits?.() ?? Promise.resolve(false));
  }

  #marks(key: string): MarkStore {
    const { marks, name } = this.backend;
    if (marks) return marks;
    const message = `is a store, '${name}', that keeps no marks of what was done: \`once\` needs another one.`;
    throw new LockOptionsError('backend', message, { key, backend: name });
  }

  #start<T>(key: string | undefined, call: () => Promise<T>): Promise<T> {
    // A closed backend would open itself again.
    if (this.#closed) return Promise.reject(new LockShutdownError({ key, backend: this.backend.name }));
    try {
      // Also what a store of somebody else answers without a promise.
      return Promise.resolve(call());
    } catch (error) {
      return Promise.reject(error instanceof Error ? error : new Error(String(error)));
    }
  }

  #call<T>(operation: string, key: string | undefined, call: () => Promise<T>): Promise<T> {
    const answer = this.#start(key, call);
    return new Promise((resolve, reject) => this.#tell(operation, key, answer, { resolve, reject }));
  }

  #tell<T>(operation: string, key: string | undefined, answer: Promise<T>, outcome: CallHandlers<T>): void {
    const call = new BackendCall(this.backend.name, operation, key, answer, outcome);
    // The backend's own time-outs cover only calls for a key.
    if (key === undefined || !this.backend.hasTimeouts) call.startTimeout(this.clock);
  }
}
