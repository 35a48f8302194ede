// An alias is a transaction's object for a row of which the request has its own, the original. The method may have
// returned the alias, so it forwards to the original, and a change to either one is flushed once.

import type { Method } from '../../transaction/intercept.js';
import type { Collection, Entity, EntityOwner, Values } from './mikro-orm.entity.js';
import { findManaged, getState, getTarget, listProperties } from './mikro-orm.entity.js';

const originals = new WeakMap<Entity, Entity>();

export const getOriginal = (entity: Entity): Entity => originals.get(entity) ?? entity;

export function setOriginal(alias: Entity, original: Entity): void {
  originals.set(alias, original);
}

/** Replaces an alias, or a `Ref` to one. Returns any other value as it is. */
export function resolveAlias(value: unknown): unknown {
  const target = getTarget(value);
  const original = target && originals.get(target);
  if (!original) return value;
  return target === value ? original : getState(original).toReference();
}

/** @param getCurrent Returns the manager that the calling code works with. */
export function forwardToOriginal(alias: Entity, getCurrent: () => EntityOwner): void {
  const original = getOriginal(alias);
  getState(alias).__initialized = getState(original).__initialized;
  for (const { name } of listProperties(alias)) {
    Object.defineProperty(alias, name, {
      get: () => original[name],
      set: (value: unknown) => (original[name] = resolveAlias(value)),
      enumerable: Object.hasOwn(alias, name),
      configurable: true,
    });
  }
  // A flush can reach the alias through a relation or `persist()`. It must find no change there if it writes the
  // original too, or if the original has lost its snapshot because its row was deleted.
  Object.defineProperty(getState(alias), '__originalEntityData', {
    get() {
      const [current, snapshot] = [getCurrent(), getState(original).__originalEntityData];
      return snapshot && findManaged(current, original) !== original
        ? snapshot
        : current.getComparator().prepareEntity(alias);
    },
    set: (values: Values) => (getState(original).__originalEntityData = values),
    configurable: true,
  });
}

const resolveArgument = (arg: unknown): unknown => (Array.isArray(arg) ? arg.map(resolveAlias) : resolveAlias(arg));

/** A collection of originals compares by identity, so it would ignore `order.lines.remove(alias)`. */
export function acceptAliases(collection: Collection): void {
  for (const name of ['add', 'remove', 'contains', 'removeWithoutPropagation']) {
    const method = Reflect.get(Object.getPrototypeOf(collection) as object, name) as Method;
    const value: Method = (...args) => method.apply(collection, args.map(resolveArgument));
    Object.defineProperty(collection, name, { value, configurable: true, writable: true });
  }
}
