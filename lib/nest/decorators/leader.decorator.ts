import { Inject } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { LockUsageError } from '../../core/contract/errors.js';
import { toStoreKey } from '../../core/contract/key.js';
import type { Lease } from '../../core/lease/lease.js';
import type { LeadOptions } from '../../core/contract/options.js';
import { parseBoolean } from '../../core/contract/option-checks.js';
import { prepareLead } from '../../core/recipes/recipe-options.js';
import { warnOnce } from '../../core/warnings/warn.js';
import { DEFAULT_BACKEND } from '../metadata/default-backend.js';
import { getBoundLockService, injectLockService } from '../invocation/lock.binding.js';
import { formatMethodName, listPrototypes } from '../metadata/lock.metadata.js';
import { getLocker } from '../service/lock.service.js';
import { getModuleStrictMode } from '../service/locker.registry.js';
import { withDecoratorContext } from './option-errors.js';

/** Options of {@link Leader}. */
export interface LeaderOptions extends Omit<LeadOptions, 'signal'> {
  /** Name of the backend to use, if LockModule has several `backends`. */
  readonly backend?: string | undefined;
  /** With `true`, this process does not take part in the election, and never calls the method. Default: `false`. */
  readonly disabled?: boolean | undefined;
}

/** A `@Leader` method and the arguments of its decorator. */
export interface LeaderDefinition {
  readonly property: string | symbol;
  readonly key: string;
  readonly options: LeadOptions;
  readonly backendName: string;
}

type LeaderMethod = (lease: Lease) => unknown;

/** Metadata key on a prototype: the definitions of its own `@Leader` methods. */
const LEADERS = Symbol('nestjs-locked:leaders');
const APPLICATION = Symbol('nestjs-locked:application');

/** For each application that has started its elections, the classes that take part in them. */
export const startedLeaders = new WeakMap<ModulesContainer, ReadonlySet<unknown>>();

/**
 * Leader election: runs the method in one process at a time, from application startup until shutdown.
 *
 * ```ts
 * class PriceFeed {
 *   @Leader('price-feed')
 *   async follow(lease: Lease) {
 *     await followPrices(lease.signal);
 *   }
 * }
 * ```
 *
 * The method should keep running for as long as this process is the leader, and return when `lease.signal` aborts. See
 * `LockService.lead` for details.
 *
 * @throws LockOptionsError, LockKeyError or LockUsageError when the class is defined, if the options, key or method are
 * invalid
 */
export function Leader(key: string, { backend = DEFAULT_BACKEND, disabled = false, ...options }: LeaderOptions = {}) {
  return <M extends LeaderMethod>(
    target: object,
    property: string | symbol,
    descriptor: TypedPropertyDescriptor<M>,
  ): void => {
    const name = formatMethodName(target, property);

    if (typeof descriptor.value !== 'function' || typeof target === 'function') {
      throw new LockUsageError(`@Leader cannot be used on ${name}. It only supports instance methods.`);
    }

    // Called only to validate the key.
    toStoreKey('', key);

    if (key.includes('<')) {
      throw new LockUsageError(
        `The @Leader key of ${name} cannot contain placeholders, because a leader method has no caller to supply arguments. Use a fixed key.`,
      );
    }

    const isDisabled = withDecoratorContext('@Leader', name, () => {
      prepareLead(options);
      return parseBoolean('disabled', disabled);
    });
    if (isDisabled) return;
    injectLockService(target);
    // NestJS injects this property into each new instance, which runs the setter.
    Object.defineProperty(target, APPLICATION, { set: checkLateInstance, configurable: true });
    Inject(ModulesContainer)(target, APPLICATION);
    const definition: LeaderDefinition = { property, key, options: { label: key, ...options }, backendName: backend };
    Reflect.defineMetadata(LEADERS, [...getOwnDefinitions(target), definition], target);
  };
}

/**
 * Returns the `@Leader` methods of a class, including inherited ones. An override only counts if it has its own
 * `@Leader`.
 */
export function getLeaderDefinitions(prototype: unknown): LeaderDefinition[] {
  const definitions: LeaderDefinition[] = [];
  const seen = new Set<string | symbol>();

  for (const current of listPrototypes(prototype)) {
    definitions.push(...getOwnDefinitions(current).filter(({ property }) => !seen.has(property)));
    for (const property of Reflect.ownKeys(current)) seen.add(property);
  }

  return definitions;
}

/**
 * A lazily loaded module has no lifecycle hooks, so only the injection of a property reveals its instances.
 *
 * @throws LockUsageError if no instance of the class takes part in the election, and `strict` refuses that
 */
function checkLateInstance(this: object, application: ModulesContainer): void {
  const startedClasses = startedLeaders.get(application);
  if (!startedClasses) return;

  for (const { property, backendName } of getLeaderDefinitions(Object.getPrototypeOf(this))) {
    const name = formatMethodName(this, property);
    const message = `${name} is a @Leader, but will never run on an instance that was created after startup, such as in a lazily loaded module. Import the module at startup, or call LockService.lead().`;

    // NestJS 10 creates the providers of a running module again when a lazily loaded module imports it.
    if (!startedClasses.has(this.constructor)) {
      const locker = getLocker(getBoundLockService(this), backendName, name);
      getModuleStrictMode(locker)?.check('leader-never-runs', message);
    }

    warnOnce('leader-never-runs', message);
  }
}

function getOwnDefinitions(prototype: object): readonly LeaderDefinition[] {
  return (Reflect.getOwnMetadata(LEADERS, prototype) as readonly LeaderDefinition[] | undefined) ?? [];
}
