// The internals of MikroORM that the merge after COMMIT and the flush of a joined method use.

import { checkInternals } from '../../transaction/client/internals.js';
import { hasMethods, type Methods } from '../../transaction/client/transaction-client.js';

export type Values = Record<string, unknown>;

export interface Property {
  /** Also the property's key in a snapshot. */
  readonly name: string;
  readonly kind: string;
  readonly primary?: boolean;
  readonly getter?: boolean;
  readonly persist?: boolean;
  readonly onCreate?: (entity: object) => unknown;
  /** Set on the inverse side of a relation. */
  readonly mappedBy?: string;
  /** Set on the owning side of a relation that has an inverse side. */
  readonly inversedBy?: string;
  /** Set on a property of an embeddable. */
  readonly embedded?: readonly [parent: string, field: string];
  readonly embeddedProps?: Readonly<Record<string, Property>>;
  /** Set on an embeddable that is stored in one JSON column. */
  readonly object?: boolean;
}

export interface Metadata {
  readonly class: object;
  readonly className: string;
  readonly root: Metadata;
  readonly props: readonly Property[];
  readonly relations: readonly Property[];
  readonly discriminatorColumn?: string;
  /** The properties that a flush compares with the snapshot. */
  readonly comparableProps: readonly Property[];
}

/** MikroORM's state of an entity. */
interface State {
  readonly __meta: Metadata;
  /** The values behind the entity's accessors. */
  readonly __data: Values;
  readonly __loadedProperties: Set<string>;
  /** The snapshot: the values in the database. A flush writes what differs from them. */
  __originalEntityData?: Values;
  __initialized: boolean;
  readonly __managed?: boolean;
  /** Overrides whether a relation to the entity is serialized as an object. An INSERT sets it on related entities. */
  __populated?: boolean;
  __em: unknown;
  toReference(): object;
  getSchema(): string | undefined;
}

export type Entity = Values & { readonly __helper: State };

export interface Collection extends Methods<
  'contains' | 'isDirty' | 'isInitialized' | 'isPartial' | 'shouldPopulate',
  boolean
> {
  owner: Entity;
  readonly property: Property;
  getItems(check: false): Entity[];
  /** The items in the database, or `undefined` if the next flush replaces all of them. */
  getSnapshot(): Entity[] | undefined;
  hydrate(items: [], propagates: false, isPartial: boolean): void;
  addWithoutPropagation(item: Entity): void;
  removeWithoutPropagation(item: Entity): void;
  populated(isPopulated: boolean): void;
  setDirty(isDirty: boolean): void;
}

interface IdentityMap extends Iterable<Entity> {
  store(entity: Entity): void;
  getPkHash(entity: Entity): string;
  getByHash(meta: Metadata, hash: string): Entity | undefined;
}

export interface Comparator {
  /** Returns a snapshot of the entity's current values. */
  prepareEntity(entity: Entity): Values;
  diffEntities(entityClass: object, before: Values, after: Values): Values;
}

export interface EntityOwner {
  getUnitOfWork(useContext: false): {
    getIdentityMap(): IdentityMap;
    getPersistStack(): ReadonlySet<Entity>;
    getRemoveStack(): ReadonlySet<Entity>;
    getOrphanRemoveStack(): ReadonlySet<Entity>;
    unsetIdentity(entity: Entity): void;
  };
  getComparator(): Comparator;
}

/** The key of a row in every identity map. */
export type Identity = readonly [root: Metadata, hash: string];

export const getState = ({ __helper: state }: Entity): State => state;
export const getIdentityMap = (manager: EntityOwner): IdentityMap => manager.getUnitOfWork(false).getIdentityMap();
export const isCollection = (value: unknown): value is Collection => hasMethods(value, 'isDirty', 'getItems');

/** Warns if the state of a stored entity lacks a field. A missing method needs no check, because calling it throws. */
export function hasKnownState(entities: readonly Entity[]): boolean {
  const stored = entities
    .map(getState)
    .find((state) => state.__originalEntityData ?? (state.__managed && state.__initialized));
  const fields = ['__originalEntityData', '__initialized', '__data', '__loadedProperties', '__em'];
  const consequence = "the request's entities stay stale after COMMIT, and changes to a returned entity are lost";
  return !stored || checkInternals('MikroORM', stored, fields, consequence);
}

export function getIdentity(manager: EntityOwner, entity: Entity): Identity {
  return [getState(entity).__meta.root, getIdentityMap(manager).getPkHash(entity)];
}

/** Returns the manager's object for the same row. */
export function findManaged(manager: EntityOwner, entity: Entity): Entity | undefined {
  return getIdentityMap(manager).getByHash(...getIdentity(manager, entity));
}

/** Returns the entity that a relation points to. Its value may also be a `Ref`, a primary key or `null`. */
export function getTarget(value: unknown): Entity | undefined {
  const target: unknown = hasMethods(value, 'unwrap', 'getEntity') ? (value as Methods<'unwrap'>).unwrap() : value;
  return '__helper' in Object(target) ? (target as Entity) : undefined;
}

/** Bypasses the setter, which would also change the other side, and could remove the old value as an orphan. */
export function setRelation(entity: Entity, name: string, value: unknown): void {
  getState(entity).__data[name] = value;
  // Not every property has an accessor.
  if (entity[name] !== value) entity[name] = value;
}

/** A lazy property with `ref: true` has a wrapper even before it is loaded. */
export function isUnloaded(value: unknown): boolean {
  return hasMethods(value, 'unwrap', 'bind')
    ? !(value as Methods<'isInitialized', boolean>).isInitialized()
    : value === undefined;
}

export function listProperties(entity: Entity): Property[] {
  const isComputed = ({ getter, persist }: Property): boolean => getter === true && persist === false;
  return getState(entity).__meta.props.filter((prop) => !prop.primary && !prop.embedded && !isComputed(prop));
}

/** Includes the new entities that a flush would reach through a relation. */
export function listEntities(em: EntityOwner): Entity[] {
  const entities = new Set([...getIdentityMap(em), ...em.getUnitOfWork(false).getPersistStack()]);

  for (const entity of entities) {
    for (const { name } of getState(entity).__meta.relations) {
      const value = entity[name];

      for (const target of isCollection(value) ? value.getItems(false) : [getTarget(value)]) {
        if (target) entities.add(target);
      }
    }
  }

  return [...entities];
}

/** Returns the prototype of MikroORM's `Collection`, which this package cannot import, if an entity has a collection. */
export function findCollectionPrototype(em: EntityOwner): object | undefined {
  const values = listEntities(em).flatMap((entity) =>
    getState(entity).__meta.relations.map(({ name }) => entity[name]),
  );
  const collection = values.find(isCollection);
  return collection && (Object.getPrototypeOf(collection) as object);
}

/**
 * Returns the entity's many-to-one properties that agree with a freshly loaded collection. Moving or removing an entity
 * takes it out of its owner's collection, and only loading puts it back without making the collection dirty.
 */
export function listReloadedOwners(entity: Entity): string[] {
  const isReloaded = ({ kind, name, inversedBy }: Property): boolean => {
    const collection = kind === 'm:1' && inversedBy ? getTarget(entity[name])?.[inversedBy] : undefined;
    return isCollection(collection) && !collection.isDirty() && collection.contains(entity, false);
  };

  return getState(entity)
    .__meta.relations.filter(isReloaded)
    .map(({ name }) => name);
}

export function isNew(entity: Entity): boolean {
  const { __initialized: isInitialized, __originalEntityData: snapshot } = getState(entity);
  return isInitialized && !snapshot;
}

/** Compares like a flush, because a loaded snapshot and a flushed one represent the same value differently. */
export function listChanges(entity: Entity, after: Values, comparator: Comparator): string[] {
  const { __meta: meta, __originalEntityData: before = {} } = getState(entity);
  const keys = Object.keys(comparator.diffEntities(meta.class, before, after));
  return keys.filter((key) => (before[key] ?? null) !== (after[key] ?? null));
}

/** MikroORM's own `computeChangeSets()` would run hooks, and validate the new entities. */
export function isChanged(em: EntityOwner, entity: Entity): boolean {
  const { __meta: meta, __originalEntityData: snapshot } = getState(entity);
  if (!snapshot) return isNew(entity);
  const values = meta.props.filter(({ kind, mappedBy }) => kind === 'm:n' && !mappedBy).map(({ name }) => entity[name]);
  const comparator = em.getComparator();
  const changes = comparator.diffEntities(meta.class, snapshot, comparator.prepareEntity(entity));
  return Object.keys(changes).length > 0 || values.some((value) => isCollection(value) && value.isDirty());
}
