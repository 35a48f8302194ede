/*
 * `refresh()` prevents a cache stampede: when a value in a shared cache expires, only one process reloads it.
 *
 * A call reads the value and its metadata. A fresh value is returned without locking. A stale value is returned
 * immediately and reloaded in the background. Otherwise the caller waits for a load. Concurrent callers in one process
 * share one load, and the processes serialise their loads with a lock. Each holder reads the cache again first, so only
 * the first one runs the callback.
 *
 * - The lock is only an optimisation. If the cache or the backend fails, or the wait times out, the process loads the
 *   value itself.
 * - A holder that has lost its lease returns its value but does not cache it, so it does not overwrite a newer value.
 * - A caller's signal cancels only that caller's wait, never the shared load.
 */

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

/**
 * Appended to the cache key to form the lock key, so that the calling method can hold its own lock with the plain key.
 */
const LOCK_SUFFIX = '#refresh';

/**
 * The pause after a background load that failed or was not cached, so that a failing source is not called on every
 * read.
 */
const COOLDOWN_MS = 1_000;

/** A load in flight. `outer` is the load whose callback requested this value, if any. */
interface RunningLoad {
  readonly outer: RunningLoad | undefined;
  result: Promise<LoadResult>;
}

/** This process's state for one cache. */
interface CacheState {
  readonly watchdog: CacheWatchdog;
  readonly running: Map<string, RunningLoad>;
}

/** A caller's request to load one value. */
interface LoadRequest extends Pick<CacheState, 'running'> {
  readonly key: string;
  readonly lockKey: string;
  readonly label: string;
  readonly load: () => Promise<LoadResult>;
}

/** Implements `refresh()` for one Locker. */
export class Refresher {
  readonly #caches = new WeakMap<RefreshCache, CacheState>();
  readonly #coolingDown = new Set<string>();
  readonly #unsharedKeys = new UnsharedKeys();
  readonly #currentLoad = new AsyncLocalStorage<RunningLoad | undefined>();

  constructor(
    private readonly context: LockerContext,
    private readonly locker: { readonly id: string },
    private readonly acquire: (key: string, settings: Settings) => Promise<InternalLease>,
  ) {}

  async get(cache: RefreshCache, key: string, request: RefreshRequest, work: () => unknown): Promise<unknown> {
    const { settings, signal } = request;
    const lockKey = toStoreKey(settings.namespace, toStoreKey('', key) + LOCK_SUFFIX);
    const { watchdog, running } = this.#getCacheState(cache);
    const entry = new CacheEntry(this.context, this.locker.id, cache, watchdog, key, request);
    const snapshot = await entry.read();
    if (isUsable(snapshot) && snapshot.metadata.by !== this.locker.id) this.#unsharedKeys.delete(lockKey);
    if (snapshot.state === 'fresh') return snapshot.value;

    const acquire = (lockSettings: Settings): Promise<InternalLease> => this.acquire(key + LOCK_SUFFIX, lockSettings);
    const cacheLoad = new CacheLoad(
      this.context,
      this.locker,
      entry,
      snapshot,
      settings,
      acquire,
      async () => await work(),
    );
    const load = (): Promise<LoadResult> => {
      if (snapshot.state === 'unknown' || this.#unsharedKeys.has(lockKey)) return cacheLoad.runWithoutLock();
      return cacheLoad.run(() => this.#unsharedKeys.add(lockKey));
    };
    const loadRequest = { running, key, lockKey, label: settings.label, load };
    if (isUsable(snapshot)) {
      this.#loadInBackground(loadRequest);
      return snapshot.value;
    }
    const errorContext = { key: lockKey, backend: this.context.backend.name };
    const { value } = await raceWithSignal(
      () => this.#joinOrStartLoad(loadRequest, errorContext),
      signal,
      errorContext,
    );
    return value;
  }

  #getCacheState(cache: RefreshCache): CacheState {
    let state = this.#caches.get(cache);
    if (!state)
      this.#caches.set(cache, (state = { watchdog: new CacheWatchdog(this.context.clock), running: new Map() }));
    return state;
  }

  /** Joins this process's load of the value, or starts one. */
  async #joinOrStartLoad(
    loadRequest: LoadRequest,
    errorContext: { readonly key: string; readonly backend: string },
  ): Promise<LoadResult> {
    const existing = loadRequest.running.get(loadRequest.key);
    if (!existing) return await this.#startLoad(loadRequest);
    for (let enclosing = this.#currentLoad.getStore(); enclosing; enclosing = enclosing.outer) {
      if (enclosing !== existing) continue;
      throw new LockUsageError(
        'The load function of refresh() called refresh() for the same key, so it would wait for itself. Remove the recursive call.',
        errorContext,
      );
    }
    return await existing.result;
  }

  #startLoad({ running, key, load }: LoadRequest): Promise<LoadResult> {
    const runningLoad = { outer: this.#currentLoad.getStore() } as RunningLoad;
    runningLoad.result = this.#currentLoad.run(runningLoad, load).finally(() => running.delete(key));
    running.set(key, runningLoad);
    return runningLoad.result;
  }

  /** Reloads a stale value. No caller waits for the load, and it does not inherit the caller's locks. */
  #loadInBackground(loadRequest: LoadRequest): void {
    const { running, key, lockKey, label } = loadRequest;
    if (running.has(key) || this.#coolingDown.has(lockKey)) return;
    detached(() => this.#currentLoad.run(undefined, () => this.#startLoad(loadRequest))).then(
      ({ isCached }) => {
        if (!isCached) this.#startCooldown(lockKey);
      },
      (error: unknown) => {
        if (error instanceof LockShutdownError) return;
        this.#startCooldown(lockKey);
        this.context.telemetry.backgroundError(label, error);
      },
    );
  }

  #startCooldown(lockKey: string): void {
    const { clock } = this.context;
    this.#coolingDown.add(lockKey);
    clock.at(clock.mono() + COOLDOWN_MS, () => this.#coolingDown.delete(lockKey));
  }
}
