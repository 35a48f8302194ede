import {
  type AcquireRequest,
  type Busy,
  type Hold,
  isBusy,
  type LockBackend,
  type Wish,
} from '../../../lib/core/contract/backend.js';
import { freed } from './fault.js';

interface Place {
  readonly request: AcquireRequest;
  settle(answer: Hold | Busy): void;
}

/** A store that does not wait, with a queue before it: first come, first served. */
export class FifoBackend implements LockBackend {
  readonly name: string;
  readonly waits = true;
  readonly shares = true;
  readonly maxTurns: number;
  /** Of all keys, in the order of asking. */
  readonly #places = new Set<Place>();
  readonly #alarms = new Map<string, NodeJS.Timeout>();
  #last: Promise<unknown> = Promise.resolve();

  constructor(private readonly store: LockBackend) {
    this.name = store.name;
    this.maxTurns = store.maxTurns;
  }

  acquire(request: AcquireRequest): Promise<Hold | Busy> {
    return new Promise((settle, fail) => {
      const ask = async (): Promise<void> => {
        // Who waits comes first, also when the lease has ended and the alarm has not rung yet.
        await this.#serve(request.key);
        const answer = await this.#try(request);
        if (!isBusy(answer) || !request.mayWait || request.signal.aborted) settle(answer);
        else this.#queue(request, settle, answer);
      };
      this.#alone(ask).catch(fail);
    });
  }

  freed(...wait: Parameters<LockBackend['freed'] & {}>): Promise<void> {
    return freed(this.store, ...wait);
  }

  abandon(key: string, owner: string, wish?: Wish): Promise<void> {
    return this.#alone(async () => {
      for (const place of this.getEntries(key)) if (place.request.owner === owner) place.settle({ busy: true });
      await this.store.abandon(key, owner, wish);
      await this.#serve(key);
    });
  }

  ping(): Promise<void> {
    return this.store.ping();
  }

  /** In the order in which they are served. */
  protected getEntries(key: string): Place[] {
    return [...this.#places].filter(({ request }) => request.key === key);
  }

  #queue(request: AcquireRequest, answer: Place['settle'], { remainingMs }: Busy): void {
    // In its turn: a release that was sent before may grant the key to who gives up.
    const leave = (): void => {
      void this.#alone(async () => {
        place.settle({ busy: true });
        // Others may have waited behind it alone.
        await this.#serve(request.key);
      });
    };
    const place: Place = {
      request,
      settle: (settled) => {
        request.signal.removeEventListener('abort', leave);
        this.#places.delete(place);
        answer(settled);
      },
    };
    this.#places.add(place);
    request.signal.addEventListener('abort', leave);
    this.#serveIn(request.key, remainingMs);
    request.onQueued?.();
  }

  /** Tries for all who wait, not for the first alone: a repeated request has several places, and one grant. */
  async #serve(key: string): Promise<void> {
    for (const place of this.getEntries(key)) {
      const answer = await this.#try(place.request);
      if (isBusy(answer)) this.#serveIn(key, answer.remainingMs);
      else place.settle(answer);
    }
  }

  #serveIn(key: string, remainingMs: number | undefined): void {
    clearTimeout(this.#alarms.get(key));
    this.#alarms.delete(key);
    if (remainingMs === undefined) return;
    const ring = (): void => {
      this.#alarms.delete(key);
      void this.#alone(() => this.#serve(key));
    };
    this.#alarms.set(key, setTimeout(ring, Math.ceil(remainingMs)).unref());
  }

  async #try(request: AcquireRequest): Promise<Hold | Busy> {
    if (request.mode === 'shared' && this.#isPassedOver(request)) return { busy: true };
    const answer = await this.store.acquire(request);
    if (isBusy(answer)) return answer;
    const admits = answer.admits && (() => Promise.resolve(this.getEntries(request.key).length === 0));
    const release: Hold['release'] = (how) =>
      this.#alone(async () => {
        const released = await answer.release(how);
        await this.#serve(request.key);
        return released;
      });
    return { ...answer, release, ...(admits ? { admits } : {}) };
  }

  /** Whether somebody who wants the key alone stands before it. */
  #isPassedOver(request: AcquireRequest): boolean {
    const places = this.getEntries(request.key);
    const own = places.findIndex((place) => place.request === request);
    return places.slice(0, own < 0 ? undefined : own).some((place) => place.request.mode === 'exclusive');
  }

  /** One after another, as they were asked for. */
  #alone<T>(work: () => T | Promise<T>): Promise<T> {
    const done = this.#last.then(work);
    this.#last = done.catch(() => undefined);
    return done;
  }
}
