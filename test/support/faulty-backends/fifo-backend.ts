import {
  type AcquireRequest,
  type Busy,
  type Hold,
  isBusy,
  type LockBackend,
  type Wish,
} from '../../../lib/core/contract/backend.js';
import { freed } from './fault.js';

interface QueueEntry {
  readonly request: AcquireRequest;
  settle(result: Hold | Busy): void;
}

/** Adds a FIFO queue to a backend that has none, so that `acquire` waits. */
export class FifoBackend implements LockBackend {
  readonly name: string;
  readonly waits = true;
  readonly shares = true;
  readonly maxTurns: number;
  /** The queue entries of all keys, in request order. */
  readonly #entries = new Set<QueueEntry>();
  readonly #timers = new Map<string, NodeJS.Timeout>();
  #last: Promise<unknown> = Promise.resolve();

  constructor(private readonly backend: LockBackend) {
    this.name = backend.name;
    this.maxTurns = backend.maxTurns;
  }

  acquire(request: AcquireRequest): Promise<Hold | Busy> {
    return new Promise((settle, fail) => {
      const attempt = async (): Promise<void> => {
        // Serve existing waiters first, in case the lease has expired and its timer has not fired yet.
        await this.#serve(request.key);
        const result = await this.#tryAcquire(request);
        if (!isBusy(result) || !request.mayWait || request.signal.aborted) settle(result);
        else this.#enqueue(request, settle, result);
      };
      this.#serialise(attempt).catch(fail);
    });
  }

  freed(...args: Parameters<LockBackend['freed'] & {}>): Promise<void> {
    return freed(this.backend, ...args);
  }

  abandon(key: string, owner: string, access?: Wish): Promise<void> {
    return this.#serialise(async () => {
      for (const entry of this.getEntries(key)) if (entry.request.owner === owner) entry.settle({ busy: true });
      await this.backend.abandon(key, owner, access);
      await this.#serve(key);
    });
  }

  ping(): Promise<void> {
    return this.backend.ping();
  }

  /** Returns the key's entries in the order in which they are served. */
  protected getEntries(key: string): QueueEntry[] {
    return [...this.#entries].filter(({ request }) => request.key === key);
  }

  #enqueue(request: AcquireRequest, result: QueueEntry['settle'], { remainingMs }: Busy): void {
    // Serialised, so that an earlier release can still grant the key to the waiter that is cancelling.
    const onAbort = (): void => {
      void this.#serialise(async () => {
        entry.settle({ busy: true });
        // This entry may have been the only one that blocked other waiters.
        await this.#serve(request.key);
      });
    };
    const entry: QueueEntry = {
      request,
      settle: (settled) => {
        request.signal.removeEventListener('abort', onAbort);
        this.#entries.delete(entry);
        result(settled);
      },
    };
    this.#entries.add(entry);
    request.signal.addEventListener('abort', onAbort);
    this.#scheduleServe(request.key, remainingMs);
    request.onQueued?.();
  }

  /** Tries every waiter, not only the first, because a retried request has several entries that share one grant. */
  async #serve(key: string): Promise<void> {
    for (const entry of this.getEntries(key)) {
      const result = await this.#tryAcquire(entry.request);
      if (isBusy(result)) this.#scheduleServe(key, result.remainingMs);
      else entry.settle(result);
    }
  }

  #scheduleServe(key: string, remainingMs: number | undefined): void {
    clearTimeout(this.#timers.get(key));
    this.#timers.delete(key);
    if (remainingMs === undefined) return;
    const onTimer = (): void => {
      this.#timers.delete(key);
      void this.#serialise(() => this.#serve(key));
    };
    this.#timers.set(key, setTimeout(onTimer, Math.ceil(remainingMs)).unref());
  }

  async #tryAcquire(request: AcquireRequest): Promise<Hold | Busy> {
    if (request.mode === 'shared' && this.#hasExclusiveAhead(request)) return { busy: true };
    const result = await this.backend.acquire(request);
    if (isBusy(result)) return result;
    const admits = result.admits && (() => Promise.resolve(this.getEntries(request.key).length === 0));
    const release: Hold['release'] = (releaseRequest) =>
      this.#serialise(async () => {
        const released = await result.release(releaseRequest);
        await this.#serve(request.key);
        return released;
      });
    return { ...result, release, ...(admits ? { admits } : {}) };
  }

  /** Whether an exclusive request is ahead of this request in the queue. */
  #hasExclusiveAhead(request: AcquireRequest): boolean {
    const entries = this.getEntries(request.key);
    const own = entries.findIndex((entry) => entry.request === request);
    return entries.slice(0, own < 0 ? undefined : own).some((entry) => entry.request.mode === 'exclusive');
  }

  /** Runs operations one at a time, in call order. */
  #serialise<T>(work: () => T | Promise<T>): Promise<T> {
    const done = this.#last.then(work);
    this.#last = done.catch(() => undefined);
    return done;
  }
}
