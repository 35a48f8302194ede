import { AsyncLocalStorage } from 'node:async_hooks';
import type { LockerContext } from '../../lease/context.js';
import { detached } from '../../lease/current-lease.js';
import { LockShutdownError, LockUsageError } from '../../contract/errors.js';
import { toStoreKey } from '../../contract/key.js';
import type { InternalLease } from '../../lease/internal-lease.js';
import type { Settings } from '../../contract/options.js';
import { CacheEntry, isUsable } from './cache.entry.js';
import { CacheWatchdog } from './cache.watchdog.js';
import { CacheLoad, type LoadResult } from './cache.load.js';
import { raceWithSignal } from './race-with-signal.js';
import type { RefreshCache } from './refresh.cache.js';
import type { RefreshRequest } from './refresh.options.js';
import { UnsharedKeys } from './unshared-keys.js';

/** Behind the key of a value: the key of its lock. So the method that asks for a value can have a lock of the same name. */
const LOCK = '#refresh';

/** After a load that has failed behind a stale value: what is out of order is not asked again and again. */
const REST_MS = 1_000;

/** A load that is under way, and the one whose function has asked for it. */
interface Running {
  readonly outer: Running | undefined;
  result: Promise<LoadResult>;
}

/** What this process has to do with one cache. */
interface CacheHere {
  readonly link: CacheWatchdog;
  readonly running: Map<string, Running>;
}

/** One value, as a caller asks for it. */
interface Wanted extends Pick<CacheHere, 'running'> {
  readonly key: string;
  readonly lockKey: string;
  readonly label: string;
  readonly load: () => Promise<LoadResult>;
}

/** Values that all processes share in a cache, and that one of them loads. */
export class Refresher {
  readonly #caches = new WeakMap<RefreshCache, CacheHere>();
  readonly #resting = new Set<string>();
  readonly #unseen = new UnsharedKeys();
  readonly #inside = new AsyncLocalStorage<Running | undefined>();

  constructor(
    private readonly context: LockerContext,
    private readonly locker: { readonly id: string },
    private readonly take: (key: string, settings: Settings) => Promise<InternalLease>,
  ) {}

  async get(cache: RefreshCache, key: string, request: RefreshRequest, work: () => unknown): Promise<unknown> {
    const { settings, signal } = request;
    const lockKey = toStoreKey(settings.namespace, toStoreKey('', key) + LOCK);
    const { link, running } = this.#here(cache);
    const entry = new CacheEntry(this.context, this.locker.id, cache, link, key, request);
    const found = await entry.read();
    if (isUsable(found) && found.metadata.by !== this.locker.id) this.#unseen.delete(lockKey);
    if (found.state === 'fresh') return found.value;

    const take = (how: Settings): Promise<InternalLease> => this.take(key + LOCK, how);
    const one = new CacheLoad(this.context, this.locker, entry, found, settings, take, async () => await work());
    const load = (): Promise<LoadResult> => {
      if (found.state === 'unknown' || this.#unseen.has(lockKey)) return one.runWithoutLock();
      return one.run(() => this.#unseen.add(lockKey));
    };
    const wanted = { running, key, lockKey, label: settings.label, load };
    if (isUsable(found)) {
      this.#loadBehind(wanted);
      return found.value;
    }
    const where = { key: lockKey, backend: this.context.backend.name };
    const { value } = await raceWithSignal(() => this.#share(wanted, where), signal, where);
    return value;
  }

  #here(cache: RefreshCache): CacheHere {
    let here = this.#caches.get(cache);
    if (!here) this.#caches.set(cache, (here = { link: new CacheWatchdog(this.context.clock), running: new Map() }));
    return here;
  }

  /** All callers of this process wait for one load. */
  async #share(wanted: Wanted, where: { readonly key: string; readonly backend: string }): Promise<LoadResult> {
    const present = wanted.running.get(wanted.key);
    if (!present) return await this.#begin(wanted);
    for (let around = this.#inside.getStore(); around; around = around.outer) {
      if (around !== present) continue;
      throw new LockUsageError('The function that loads this value asks for it, and would wait for itself.', where);
    }
    return await present.result;
  }

  #begin({ running, key, load }: Wanted): Promise<LoadResult> {
    const one = { outer: this.#inside.getStore() } as Running;
    one.result = this.#inside.run(one, load).finally(() => running.delete(key));
    running.set(key, one);
    return one.result;
  }

  /** Nobody waits for it, and it is no part of the work that has asked for the value. */
  #loadBehind(wanted: Wanted): void {
    const { running, key, lockKey, label } = wanted;
    if (running.has(key) || this.#resting.has(lockKey)) return;
    detached(() => this.#inside.run(undefined, () => this.#begin(wanted))).then(
      ({ isCached: isKept }) => {
        if (!isKept) this.#rest(lockKey);
      },
      (error: unknown) => {
        if (error instanceof LockShutdownError) return;
        this.#rest(lockKey);
        this.context.telemetry.backgroundError(label, error);
      },
    );
  }

  #rest(lockKey: string): void {
    const { clock } = this.context;
    this.#resting.add(lockKey);
    clock.at(clock.mono() + REST_MS, () => this.#resting.delete(lockKey));
  }
}
