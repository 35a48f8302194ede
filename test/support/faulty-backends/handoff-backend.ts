import { EventEmitter, once } from 'node:events';
import {
  type AcquireRequest,
  type Busy,
  type Hold,
  isBusy,
  type LockBackend,
  type ReleaseRequest,
  type Wish,
} from '../../../lib/core/contract/backend.js';
import { freed } from './fault.js';

/**
 * Adds queue entries (`keepsPlaces`) to a backend whose `acquire` does not wait. A release hands the key off to the
 * next waiter.
 */
export class HandoffBackend implements LockBackend {
  readonly name: string;
  readonly waits = false;
  readonly keepsPlaces = (): boolean => true;
  readonly maxTurns: number;
  /** The waiting requests by key, in queue order. */
  readonly #queues = new Map<string, AcquireRequest[]>();
  /** The holds that were handed off to waiters, by owner. */
  readonly #granted = new Map<string, Hold>();
  readonly #grants = new EventEmitter();

  constructor(private readonly backend: LockBackend) {
    this.name = backend.name;
    this.maxTurns = backend.maxTurns;
  }

  async acquire(request: AcquireRequest): Promise<Hold | Busy> {
    const granted = this.#granted.get(request.owner);
    if (granted) return granted;
    const result = await this.backend.acquire(request);
    return isBusy(result) ? result : this.#withHandoff(result, request);
  }

  async freed(key: string, signal: AbortSignal, since?: number, request?: Wish | AcquireRequest): Promise<void> {
    const free = freed(this.backend, key, signal, since, request);
    if (!request || !('owner' in request)) {
      await free;
      return;
    }
    if (this.#granted.has(request.owner)) return;
    const queue = this.#queues.get(key) ?? [];
    if (!queue.some(({ owner }) => owner === request.owner)) this.#queues.set(key, [...queue, request]);
    await Promise.race([free, once(this.#grants, request.owner)]);
  }

  async abandon(key: string, owner: string, request?: Wish): Promise<void> {
    this.#queues.set(
      key,
      (this.#queues.get(key) ?? []).filter((entry) => entry.owner !== owner),
    );
    const granted = this.#granted.get(owner);
    if (granted) await granted.release({ used: 0 });
    else await this.backend.abandon(key, owner, request);
  }

  ping(): Promise<void> {
    return this.backend.ping();
  }

  #withHandoff(hold: Hold, request: AcquireRequest): Hold {
    const release = async (releaseRequest: ReleaseRequest): Promise<boolean> => {
      const [next, ...others] = this.#queues.get(request.key) ?? [];
      this.#granted.delete(request.owner);
      const released = hold.release(releaseRequest);
      if (next) {
        const last = releaseRequest.again === undefined ? [] : [{ ...request, owner: releaseRequest.again }];
        this.#queues.set(request.key, [...others, ...last]);
        // Acquire in the same tick as the release, so that no other request can come in between.
        const result = await this.backend.acquire(next);
        if (!isBusy(result)) this.#granted.set(next.owner, this.#withHandoff(result, next));
        this.#grants.emit(next.owner);
      }
      return await released;
    };
    return { ...hold, release };
  }
}
