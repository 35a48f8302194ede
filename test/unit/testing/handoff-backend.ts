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

/** A store that does not wait, with places for those who do: a release grants the key to the next one. */
export class HandoffBackend implements LockBackend {
  readonly name: string;
  readonly waits = false;
  readonly keepsPlaces = (): boolean => true;
  readonly maxTurns: number;
  /** By key: the requests of those who wait, in their order. */
  readonly #places = new Map<string, AcquireRequest[]>();
  /** By owner: what was granted to who waited. */
  readonly #granted = new Map<string, Hold>();
  readonly #grants = new EventEmitter();

  constructor(private readonly store: LockBackend) {
    this.name = store.name;
    this.maxTurns = store.maxTurns;
  }

  async acquire(request: AcquireRequest): Promise<Hold | Busy> {
    const granted = this.#granted.get(request.owner);
    if (granted) return granted;
    const answer = await this.store.acquire(request);
    return isBusy(answer) ? answer : this.#passingOn(answer, request);
  }

  async freed(key: string, signal: AbortSignal, since?: number, wish?: Wish | AcquireRequest): Promise<void> {
    const free = freed(this.store, key, signal, since, wish);
    if (!wish || !('owner' in wish)) {
      await free;
      return;
    }
    if (this.#granted.has(wish.owner)) return;
    const places = this.#places.get(key) ?? [];
    if (!places.some(({ owner }) => owner === wish.owner)) this.#places.set(key, [...places, wish]);
    await Promise.race([free, once(this.#grants, wish.owner)]);
  }

  async abandon(key: string, owner: string, wish?: Wish): Promise<void> {
    this.#places.set(
      key,
      (this.#places.get(key) ?? []).filter((place) => place.owner !== owner),
    );
    const granted = this.#granted.get(owner);
    if (granted) await granted.release({ used: 0 });
    else await this.store.abandon(key, owner, wish);
  }

  ping(): Promise<void> {
    return this.store.ping();
  }

  #passingOn(hold: Hold, request: AcquireRequest): Hold {
    const release = async (how: ReleaseRequest): Promise<boolean> => {
      const [next, ...others] = this.#places.get(request.key) ?? [];
      this.#granted.delete(request.owner);
      const released = hold.release(how);
      if (next) {
        const last = how.again === undefined ? [] : [{ ...request, owner: how.again }];
        this.#places.set(request.key, [...others, ...last]);
        // Asked for in the same breath: nobody can come in between.
        const answer = await this.store.acquire(next);
        if (!isBusy(answer)) this.#granted.set(next.owner, this.#passingOn(answer, next));
        this.#grants.emit(next.owner);
      }
      return await released;
    };
    return { ...hold, release };
  }
}
