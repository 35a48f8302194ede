import { loadBackend } from '../../backends/backend.loader.js';
import type { LockBackend } from '../../core/contract/backend.js';
import { LockOptionsError } from '../../core/contract/errors.js';
import type { ConfiguredLockOptions } from '../../core/contract/options.js';
import type { Locker } from '../../core/locker.js';
import { BACKEND_FACTORY_ADVICE } from '../../core/locker-options.js';
import { DEFAULT_BACKEND } from '../metadata/default-backend.js';
import { parsePresets } from '../metadata/preset.parser.js';
import { addPresets } from '../metadata/preset.table.js';
import type { Lockers } from './lock.service.js';
import type { BackendSource, LockModuleOptions, StoreOptions } from './lock.options.js';
import { checkBackend } from './backend.check.js';
import { LockerRegistry, MODULE_OPTIONS } from './locker.registry.js';

const UNDEFINED_BACKEND =
  "is undefined. If it comes from an environment variable, is that variable set? Pass a URL such as 'redis://localhost:6379', " +
  'or a backend such as `memory()`.';

/** Injection token of a LockModule's Lockers. */
export const LOCKERS = Symbol('nestjs-locked:lockers');

/**
 * Opens a Locker for each backend of a LockModule, or reuses one that the application has already opened.
 *
 * @throws LockOptionsError if an option is missing, unknown or invalid
 * @throws LockBackendError if a backend cannot work with its configuration
 */
export async function openLockers(
  options: LockModuleOptions,
  names: readonly string[],
  registry = new LockerRegistry(),
): Promise<Lockers> {
  const presets = parsePresets(options.presets);
  const lockers = new Map<string, Locker>();

  try {
    for (const [name, config] of getBackendConfigs(options, names)) {
      const lockOptions = {
        ...pickLockOptions(options),
        ...pickLockOptions(config),
        quota: config.quota ?? options.quota,
      };
      lockers.set(name, await registry.open({ name, source: config.backend, options: lockOptions }, openBackend));
    }

    await Promise.all([...lockers.values()].map((locker) => checkBackend(locker, () => locker.ping())));
    addPresets([...lockers.values()], presets);
    registry.markProvided(lockers.values());
    return lockers;
  } catch (error) {
    // Startup has failed, so no shutdown hook will close these Lockers. Their connections would keep the process alive.
    // A lazily loaded module fails alone, and may share Lockers with the running application.
    const unused = [...lockers.values()].filter((locker) => !registry.isInUse(locker));
    await Promise.allSettled(unused.map((locker) => locker.close({ drain: 0 })));
    await registry.forgetFailed();
    throw error;
  }
}

function getBackendConfigs(
  { backend, backends }: LockModuleOptions,
  names: readonly string[],
): Map<string, StoreOptions> {
  if (backend === undefined && backends === undefined) throw new LockOptionsError('backend', UNDEFINED_BACKEND);

  if (backend !== undefined && backends !== undefined) {
    throw new LockOptionsError(
      'backend',
      "cannot be combined with `backends`. Remove it, or move it into `backends` under the name 'default'.",
    );
  }

  const configs = new Map<string, StoreOptions>();

  for (const [name, config] of Object.entries(backends ?? { [DEFAULT_BACKEND]: backend })) {
    if (config !== undefined) configs.set(name, isStoreOptions(config) ? config : { backend: config });
  }

  for (const [name, config] of configs) assertNoPresets(name, config);
  const missing = names.find((name) => !configs.has(name));

  if (missing !== undefined) {
    throw new LockOptionsError(
      'backends',
      `has no backend named '${missing}'. Add one, or if it comes from an environment variable, check that the variable is set.`,
    );
  }

  const unlisted = [...configs.keys()].find((name) => !names.includes(name));

  if (unlisted !== undefined) {
    throw new LockOptionsError(
      'names',
      `must list '${unlisted}', which is in \`backends\`. Otherwise that backend cannot be injected.`,
    );
  }

  return configs;
}

function assertNoPresets(name: string, { presets }: LockModuleOptions): void {
  if (presets === undefined) return;
  throw new LockOptionsError(
    `backends.${name}.presets`,
    'is not allowed. Move `presets` next to `backends`, where it applies to every backend.',
  );
}

function isStoreOptions(config: BackendSource | StoreOptions): config is StoreOptions {
  // JavaScript callers may pass null.
  return typeof config === 'object' && 'backend' in Object(config);
}

async function openBackend(source: unknown): Promise<LockBackend> {
  if (source === undefined) throw new LockOptionsError('backend', UNDEFINED_BACKEND);
  if (typeof source === 'string') return await loadBackend(source);
  const backend = source as LockBackend | null | undefined;
  if (typeof backend?.acquire === 'function') return backend;
  throw new LockOptionsError('backend', `must be a URL, or the result of a backend factory. ${BACKEND_FACTORY_ADVICE}`);
}

/**
 * Returns the lock defaults in `options`. Drops `undefined` values, so that they do not override the module's defaults.
 */
function pickLockOptions(options: LockModuleOptions | StoreOptions): ConfiguredLockOptions {
  const lockOptions = Object.entries(options).filter(
    ([name, value]) => value !== undefined && !MODULE_OPTIONS.includes(name),
  );
  return Object.fromEntries(lockOptions);
}
