import { loadBackend } from '../../backends/backend.loader.js';
import type { LockBackend } from '../../core/contract/backend.js';
import { LockOptionsError } from '../../core/contract/errors.js';
import type { ConfiguredLockOptions } from '../../core/contract/options.js';
import type { Locker } from '../../core/locker.js';
import { DEFAULT_BACKEND } from './default-backend.js';
import type { Lockers } from './lock.service.js';
import type { BackendSource, LockModuleOptions, StoreOptions } from './lock.options.js';
import { checkBackend } from '../lifecycle/backend.check.js';
import { LockerRegistry } from './locker.registry.js';

const OURS = new Set(['backend', 'backends', 'quota', 'shutdown']);

/** Token of the Lockers of one LockModule, by name. */
export const LOCKERS = Symbol('nestjs-locked:lockers');

/**
 * Opens the stores of a module, or finds them among those that the application has already.
 *
 * @throws LockOptionsError naming the option that is missing, unknown or out of bounds; LockBackendError when a store
 *   cannot work as it is configured
 */
export async function openLockers(
  options: LockModuleOptions,
  names: readonly string[],
  shared = new LockerRegistry(),
): Promise<Lockers> {
  const lockers = new Map<string, Locker>();
  try {
    for (const [name, store] of storesOf(options, names)) {
      const given = { ...lockOptionsOf(options), ...lockOptionsOf(store), quota: store.quota ?? options.quota };
      lockers.set(name, await shared.open({ name, source: store.backend, options: given }, open));
    }
    await Promise.all([...lockers.values()].map((locker) => checkBackend(locker, () => locker.ping())));
    return lockers;
  } catch (error) {
    // Nobody is left who could: their connections would keep the process, and whoever waits for its end.
    await Promise.allSettled([...lockers.values()].map((locker) => locker.close({ drain: 0 })));
    throw error;
  }
}

function storesOf({ backend, backends }: LockModuleOptions, names: readonly string[]): Map<string, StoreOptions> {
  if ((backend === undefined) === (backends === undefined)) {
    throw new LockOptionsError(
      'backend',
      'must be given, or `backends`, and not both: a URL or for example `memory()`.',
    );
  }
  const stores = new Map<string, StoreOptions>();
  for (const [name, store] of Object.entries(backends ?? { [DEFAULT_BACKEND]: backend })) {
    if (store !== undefined) stores.set(name, isStoreOptions(store) ? store : { backend: store });
  }
  const missing = names.find((name) => !stores.has(name));
  if (missing !== undefined) throw new LockOptionsError('backends', `has no store called '${missing}'.`);
  const unnamed = [...stores.keys()].find((name) => !names.includes(name));
  if (unnamed !== undefined) {
    throw new LockOptionsError('names', `must list '${unnamed}', which is among the backends: nobody could inject it.`);
  }
  return stores;
}

function isStoreOptions(store: BackendSource | StoreOptions): store is StoreOptions {
  // Given without types, it may be null.
  return typeof store === 'object' && 'backend' in Object(store);
}

async function open(source: unknown): Promise<LockBackend> {
  if (typeof source === 'string') return await loadBackend(source);
  const backend = source as LockBackend | null | undefined;
  if (typeof backend?.acquire === 'function') return backend;
  throw new LockOptionsError('backend', 'must be a URL, or what a backend factory such as `memory()` returns.');
}

/** What is left for the Locker to check. An option that is there but `undefined` must not hide the module's default. */
function lockOptionsOf(options: LockModuleOptions | StoreOptions): ConfiguredLockOptions {
  const given = Object.entries(options).filter(([name, value]) => value !== undefined && !OURS.has(name));
  return Object.fromEntries(given);
}
