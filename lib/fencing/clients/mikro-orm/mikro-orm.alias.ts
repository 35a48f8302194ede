// A fenced transaction starts with an empty identity map, so it can load a second object for a row that the request's
// EntityManager already has. After COMMIT, the request's object is the "original", and the transaction's is its "alias"
// (see mikro-orm.merge.ts). The method may have returned the alias, so the alias forwards to the original, and a change
// to either one is flushed once.

import { addInterceptor, type Method } from '../../../core/util/intercept.js';
import { createView } from '../../transaction/client/create-view.js';
import type { Collection, Entity, EntityOwner, Values } from './mikro-orm.entity.js';
import { findManaged, getState, getTarget, isCollection, listProperties, setRelation } from './mikro-orm.entity.js';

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
  Object.defineProperty(getState(alias), '__initialized', {
    get: () => getState(original).__initialized,
    set: (isInitialized: boolean) => (getState(original).__initialized ||= isInitialized),
  });

  for (const { name, mappedBy, inversedBy } of listProperties(alias)) {
    const collection = alias[name];
    const otherSide = mappedBy ?? inversedBy;

    if (isCollection(collection) && collection !== original[name]) {
      forwardCollection(collection, original[name] as Collection);
    }

    Object.defineProperty(alias, name, {
      get: () => original[name],
      set(value: unknown) {
        // `invoice.order = alias` propagates to here. MikroORM would take the alias for a former order, and detach it.
        const target = getTarget(resolveAlias(value));

        if (otherSide && target && getTarget(target[otherSide]) === alias) {
          setRelation(target, otherSide, resolveAlias(target[otherSide]));
        }

        original[name] = resolveAlias(value);
      },
      enumerable: Object.hasOwn(alias, name),
      configurable: true,
    });
  }

  // A flush can reach the alias through a relation or `persist()`. It must find no change there if it writes the
  // original too, or if the original has lost its snapshot because its row was deleted.
  Object.defineProperty(getState(alias), '__originalEntityData', {
    get() {
      const current = getCurrent();
      const snapshot = getState(original).__originalEntityData;
      const isWrittenThroughAlias = Boolean(snapshot) && findManaged(current, original) !== original;
      return isWrittenThroughAlias ? snapshot : current.getComparator().prepareEntity(alias);
    },
    set: (values: Values) => (getState(original).__originalEntityData = values),
    configurable: true,
  });
}

/** The method may also have returned a collection of an alias. */
function forwardCollection(collection: Collection, original: Collection): void {
  for (const key of Object.keys(collection)) Reflect.deleteProperty(collection, key);
  const view = createView(original, () => undefined);
  Object.setPrototypeOf(collection, view);
}

/** The setters, collections and units of work that accept aliases. */
const accepting = new WeakSet<object>();

/**
 * MikroORM compares entities by identity. It would ignore `order.tags.remove(alias)`, and delete the original as an
 * orphan after `order.lines.set([alias])` or `order.invoice = alias`. This covers the entities related to `original`.
 */
export function acceptAliases(original: Entity, request: EntityOwner): void {
  resolveArguments(request.getUnitOfWork(false), ['remove', 'scheduleOrphanRemoval', 'cancelOrphanRemoval']);

  for (const { name, kind, mappedBy, inversedBy } of listProperties(original)) {
    const value = original[name];
    const otherSide = mappedBy ?? inversedBy;
    if (!otherSide || kind === '1:m') continue;

    for (const related of isCollection(value) ? value.getItems(false) : [getTarget(value)]) {
      const relation = related?.[otherSide];
      if (isCollection(relation)) acceptAliasItems(relation);
      else if (related) resolveAssignments(related, otherSide);
    }
  }
}

export function acceptAliasItems(collection: Collection): void {
  if (accepting.has(collection)) return;
  // An alias that is already an item must stay removable.
  const contains = collection.contains.bind(collection);
  const resolve = (item: unknown): unknown => (contains(item, false) ? item : resolveAlias(item));
  resolveArguments(collection, ['add', 'remove', 'contains', 'removeWithoutPropagation'], resolve);
}

function resolveArguments(target: object, methods: readonly string[], resolve = resolveAlias): void {
  if (accepting.has(target)) return;
  accepting.add(target);

  for (const name of methods) {
    addInterceptor(target, name, ([first, ...rest], proceed) => {
      const isList = Symbol.iterator in Object(first) && !getTarget(first);
      const resolved = isList ? Array.from(first as Iterable<unknown>, resolve) : resolve(first);
      return proceed(resolved, ...rest.map(resolve));
    });
    Object.defineProperty(target, name, { enumerable: false });
  }
}

function resolveAssignments(entity: Entity, name: string): void {
  const descriptor: { set?: Method } = Object.getOwnPropertyDescriptor(entity, name) ?? {};
  const assign = descriptor.set;
  if (!assign || accepting.has(assign)) return;
  const set = (value: unknown): unknown => assign.call(entity, resolveAlias(value));
  accepting.add(set);
  Object.defineProperty(entity, name, { set });
}
