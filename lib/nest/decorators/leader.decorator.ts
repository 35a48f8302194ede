import { LockUsageError } from '../../core/contract/errors.js';
import { toStoreKey } from '../../core/contract/key.js';
import type { Lease } from '../../core/lease/lease.js';
import type { LeadOptions } from '../../core/contract/options.js';
import { prepareLead } from '../../core/recipes/recipe-options.js';
import { DEFAULT_BACKEND } from '../module/default-backend.js';
import { injectLockService } from '../invocation/lock.binding.js';
import { formatMethodName } from './lock.metadata.js';

/** Options of {@link Leader}. */
export interface LeaderOptions extends LeadOptions {
  /** Name of the store, where the module has several. */
  readonly backend?: string | undefined;
}

/** A method that leads, as its decorator was told. */
export interface LeaderDefinition {
  readonly property: string | symbol;
  readonly key: string;
  readonly options: LeadOptions;
  /** Name of the store. */
  readonly backendName: string;
}

type LeaderMethod = (lease: Lease) => unknown;

/** On a prototype: the roles of its own methods. */
const ROLES = Symbol('nestjs-locked:roles');

/**
 * Has one process at a time run the method, from the start of the application to its shutdown. It must last as long as it leads: until
 * `lease.signal` aborts. See `LockService.lead`.
 *
 * @throws LockOptionsError, LockKeyError, LockUsageError when the class is defined and something does not fit
 */
export function Leader(key: string, { backend = DEFAULT_BACKEND, ...options }: LeaderOptions = {}) {
  return <M extends LeaderMethod>(
    target: object,
    property: string | symbol,
    descriptor: TypedPropertyDescriptor<M>,
  ): void => {
    const name = formatMethodName(target, property);
    if (typeof descriptor.value !== 'function' || typeof target === 'function') {
      throw new LockUsageError(`@Leader stands on methods of instances only, not on ${name}.`);
    }
    toStoreKey('', key);
    if (key.includes('<')) throw new LockUsageError(`The key of ${name} is plain text: a leader has no arguments.`);
    prepareLead(options);
    injectLockService(target);
    Reflect.defineMetadata(
      ROLES,
      [...ownRolesOf(target), { property, key, options: { label: key, ...options }, store: backend }],
      target,
    );
  };
}

/** The roles of a class, inherited ones too. A method that replaces one has the role only if it says so itself. */
export function getLeaderDefinitions(prototype: object): LeaderDefinition[] {
  const roles: LeaderDefinition[] = [];
  const seen = new Set<string | symbol>();
  for (
    let at: object | null = prototype;
    at && at !== Object.prototype;
    at = Object.getPrototypeOf(at) as object | null
  ) {
    roles.push(...ownRolesOf(at).filter(({ property }) => !seen.has(property)));
    for (const property of Reflect.ownKeys(at)) seen.add(property);
  }
  return roles;
}

function ownRolesOf(prototype: object): readonly LeaderDefinition[] {
  return (Reflect.getOwnMetadata(ROLES, prototype) as readonly LeaderDefinition[] | undefined) ?? [];
}
