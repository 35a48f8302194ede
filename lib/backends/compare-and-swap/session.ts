import type { AcquireRequest } from '../../core/contract/backend.js';
import { type ClockTimer, systemClock } from '../../core/util/clock.js';
import { exponentialDelay, sleep } from '../../core/util/retry.js';
import { AdapterClient } from './adapter.client.js';
import type { CompareAndSwapAdapter } from './adapter.js';
import type { CompareAndSwapSettings } from './compare-and-swap.options.js';
import { digestOwner, MAX_TURNS } from './lock.record.js';
import type { Attempt, Grant, Refusal } from './lock.state.js';
import { LockUpdater, type Operation } from './lock.updater.js';
import { type Planner, RecordStore, type Updated } from './record.store.js';
import { WaitPacer, type Watch } from './wait.pacer.js';

/** How long `close` waits for waiters to leave their queues. An entry that remains expires on its own. */
const CLOSE_TIMEOUT_MS = 1_000;
/** When a waiter first repeats an attempt that has no reply. Its queue entry has not expired by then. */
const FIRST_REPEAT_MS = 1_000;
const MAX_REPEAT_MS = 60_000;
/** The unused result of an attempt whose copy was answered first. */
const SUPERSEDED: Refusal = { busy: true, remainingMs: undefined, position: 0 };

/** The state of a backend from its first use until it is closed: the cached records, and the requests that wait. */
export class Session {
  readonly client: AdapterClient;
  readonly #store: RecordStore;
  readonly #updater: LockUpdater;
  /** The requests that may wait, by key. */
  readonly #pacers = new Map<string, Set<WaitPacer>>();
  #onNoWaiters: (() => void) | undefined;

  constructor(
    adapter: CompareAndSwapAdapter,
    private readonly settings: CompareAndSwapSettings,
    private readonly createWatch: (key: string) => Watch | undefined,
    previousClose: Promise<unknown> | undefined,
  ) {
    this.client = new AdapterClient(adapter, previousClose);
    this.#store = new RecordStore(this.client);
    this.#updater = new LockUpdater(this.#store, settings);
  }

  updateLock<T>(key: string, operation: Operation<T>): Promise<Updated<T>> {
    return this.#updater.run(key, operation);
  }

  async updateMark<T>(key: string, planner: Planner<T>): Promise<T> {
    return (await this.#store.update('mark', key, planner)).value;
  }

  /**
   * Requests a key, and waits in its queue if the request allows it. After an error the queue entry stays, because the
   * core either retries with the same owner or abandons it.
   */
  async acquire(request: AcquireRequest): Promise<Updated<Grant | Refusal>> {
    const { key, mode, leaseMs, signal } = request;
    const attempt: Attempt = {
      owner: digestOwner(request.owner),
      mode,
      permits: mode === 'shared' ? request.permits : undefined,
      leaseMs,
      turns: Math.min(request.turns, MAX_TURNS),
      joinsQueue: request.mayWait && !signal.aborted,
    };
    if (!attempt.joinsQueue) return this.updateLock(key, (state) => state.acquire(attempt));

    const pacer = new WaitPacer(this.settings.maxPollMs, this.createWatch(key));
    const stop = (): void => pacer.stop();
    const pacers = this.#pacers.get(key) ?? new Set();
    this.#pacers.set(key, pacers.add(pacer));
    signal.addEventListener('abort', stop);
    try {
      let result = await this.#attemptUntilAnswered(key, attempt, pacer);
      if ('busy' in result.value) request.onQueued?.();
      while ('busy' in result.value) {
        await pacer.delay(result.value);
        if (pacer.isStopped) {
          await this.updateLock(key, (state) => state.abandon(attempt.owner));
          this.wakeWaiters(key);
          break;
        }
        result = await this.#attemptUntilAnswered(key, attempt, pacer);
      }
      return result;
    } finally {
      signal.removeEventListener('abort', stop);
      pacer.stop();
      pacers.delete(pacer);
      if (pacers.size === 0) this.#pacers.delete(key);
      if (this.#pacers.size === 0) this.#onNoWaiters?.();
    }
  }

  /** Makes the waiters of this process try again now, because this process may have freed the key. */
  wakeWaiters(key: string): void {
    for (const pacer of this.#pacers.get(key) ?? []) pacer.wake();
  }

  /** Makes all waiters leave their queues, and then refuses further requests. */
  async close(): Promise<void> {
    if (this.#pacers.size > 0) {
      const done = new AbortController();
      this.#onNoWaiters = () => done.abort();
      for (const pacers of this.#pacers.values()) for (const pacer of pacers) pacer.stop();
      await sleep(CLOSE_TIMEOUT_MS, { signal: done.signal, keepAlive: true });
    }
    this.client.close();
  }

  /**
   * The core does not time out a request that waits, so one lost reply could stall the waiter for good. The attempt is
   * therefore repeated at growing intervals, and the first result counts.
   */
  async #attemptUntilAnswered(key: string, attempt: Attempt, pacer: WaitPacer): Promise<Updated<Grant | Refusal>> {
    let timer: ClockTimer | undefined;
    let isAnswered = false;
    // A slow copy must not request the key again after another copy's grant has been released.
    const operation: Operation<Grant | Refusal> = (state) => (isAnswered ? SUPERSEDED : state.acquire(attempt));
    try {
      return await new Promise((resolve, reject) => {
        const send = (repeats: number): void => {
          if (repeats > 0 && pacer.isStopped) return;
          this.updateLock(key, operation).then(resolve, reject);
          const delayMs = exponentialDelay(repeats, FIRST_REPEAT_MS, MAX_REPEAT_MS);
          timer = systemClock.setTimer(() => send(repeats + 1), delayMs);
        };
        send(0);
      });
    } finally {
      isAnswered = true;
      timer?.cancel();
    }
  }
}
