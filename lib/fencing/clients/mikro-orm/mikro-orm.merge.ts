/*
 * Gives the entities of a committed transaction to the request's EntityManager, as `em.transactional()` does.
 *
 * The transaction has started with an empty identity map, so the request may have its own object for the same row. That
 * object stays in the identity map and gets the new values. The transaction's object, which the method may have
 * returned, becomes an alias of it, so that a change to either one is flushed once.
 */

import { isDeepStrictEqual } from 'node:util';
import { hasMethods, type Methods } from '../../transaction/transaction-client.js';

type Values = Record<string, unknown>;

interface Property {
  readonly name: string;
  readonly kind: string;
  readonly primary?: boolean;
  readonly getter?: boolean;
  readonly persist?: boolean;
  /** Set on a property of an embeddable. */
  readonly embedded?: unknown;
  readonly embeddedProps?: Readonly<Record<string, Property>>;
}

/** MikroORM's state of an entity. */
interface State {
  readonly __meta: { readonly root: { readonly className: string }; readonly props: readonly Property[] };
  readonly __schema?: string;
  /** The values behind the entity's accessors. */
  readonly __data: Values;
  readonly __loadedProperties: Set<string>;
  /** The values in the database. A flush writes what differs from them. */
  __originalEntityData?: Values;
  __initialized: boolean;
  __em: unknown;
  getSerializedPrimaryKey(): string;
}

export type Entity = Values & { readonly __helper: State };

interface IdentityMap extends Iterable<Entity> {
  store(entity: Entity): void;
  getPkHash(entity: Entity): string;
  getByHash(meta: object, hash: string): Entity | undefined;
}

export interface EntityOwner {
  getUnitOfWork(useContext: false): {
    getIdentityMap(): IdentityMap;
    unsetIdentity(entity: Entity): void;
  };
  getComparator(): { prepareEntity(entity: Entity): Values };
}

/** Maps each alias to the request's own object. */
const originals = new WeakMap<Entity, Entity>();

const getOriginal = (entity: Entity): Entity => originals.get(entity) ?? entity;
const getState = ({ __helper: state }: Entity): State => state;

/** Identifies the entity's row. */
export function getIdentity(entity: Entity): string {
  const state = getState(entity);
  return JSON.stringify([state.__meta.root.className, state.__schema, state.getSerializedPrimaryKey()]);
}

interface MergeOptions {
  /** The identities of the entities that the transaction has deleted. */
  readonly deleted: ReadonlySet<string>;
  /** `false` to refresh only the entities that the request already has. */
  readonly addsEntities: boolean;
  /** Returns the manager that the calling code works with: the request's, or that of a later transaction. */
  readonly getCurrent: () => EntityOwner;
}

export function mergeEntities(tx: EntityOwner, request: EntityOwner, options: MergeOptions): void {
  const { deleted, addsEntities, getCurrent } = options;
  const unitOfWork = request.getUnitOfWork(false);
  const known = new Map([...unitOfWork.getIdentityMap()].map((entity) => [getIdentity(entity), getOriginal(entity)]));
  for (const entity of [...tx.getUnitOfWork(false).getIdentityMap()].map(getOriginal)) {
    const own = known.get(getIdentity(entity));
    known.delete(getIdentity(entity));
    if (!own && !addsEntities) continue;
    getState(entity).__em = request;
    if (!own) unitOfWork.getIdentityMap().store(entity);
    if (!own || own === entity) continue;
    if (getState(entity).__initialized) refresh(own, entity);
    makeAlias(entity, own, getCurrent);
  }
  // This comes last, because it changes collections, which would then look like unflushed changes.
  for (const [identity, entity] of known) if (deleted.has(identity)) unitOfWork.unsetIdentity(entity);
}

function listProperties(entity: Entity): Property[] {
  const isComputed = ({ getter, persist }: Property): boolean => getter === true && persist === false;
  return getState(entity).__meta.props.filter((prop) => !prop.primary && !prop.embedded && !isComputed(prop));
}

/** A collection tracks its own changes. An embeddable may have an entry for each of its properties. */
function listSnapshotKeys({ name, kind, embeddedProps = {} }: Property): string[] {
  if (kind === '1:m' || kind === 'm:n') return [];
  return [name, ...Object.values(embeddedProps).flatMap(listSnapshotKeys)];
}

/** Copies what the transaction has loaded. An unflushed change stays, unless the database has a new value for it. */
function refresh(own: Entity, fresh: Entity): void {
  const [state, { __originalEntityData: after = {}, __loadedProperties: loaded }] = [getState(own), getState(fresh)];
  const before = (state.__originalEntityData ??= {});
  for (const property of listProperties(fresh)) {
    const { name, kind } = property;
    const keys = listSnapshotKeys(property).filter((key) => after[key] !== undefined || before[key] !== undefined);
    const isUnchanged = keys.length > 0 && keys.every((key) => isDeepStrictEqual(before[key], after[key]));
    if ((fresh[name] === undefined && !loaded.has(name)) || isUnchanged || keepsCollection(own[name], fresh[name]))
      continue;
    // The setter of a relation would also change the other side, and could remove the old value as an orphan.
    if (kind !== 'scalar' && name in state.__data) state.__data[name] = fresh[name];
    else own[name] = fresh[name];
    for (const key of keys) before[key] = after[key];
    if (loaded.has(name)) state.__loadedProperties.add(name);
  }
  for (const { name, primary } of state.__meta.props) if (primary && name in after) before[name] ??= after[name];
  state.__initialized = true;
}

function keepsCollection(own: unknown, fresh: unknown): boolean {
  if (!hasMethods(own, 'isDirty', 'getItems')) return false;
  type Collection = Methods<'isDirty' | 'isInitialized', boolean>;
  return (own as Collection).isDirty() || !(fresh as Collection).isInitialized();
}

function makeAlias(alias: Entity, own: Entity, getCurrent: () => EntityOwner): void {
  originals.set(alias, own);
  for (const { name } of listProperties(alias)) {
    Object.defineProperty(alias, name, {
      get: () => own[name],
      set: (value: unknown) => (own[name] = value),
      enumerable: Object.hasOwn(alias, name),
      configurable: true,
    });
  }
  // A flush can reach the alias through a relation or `persist()`. It must find no change there if it writes `own` too.
  Object.defineProperty(getState(alias), '__originalEntityData', {
    get() {
      const current = getCurrent();
      return manages(current, own) ? current.getComparator().prepareEntity(alias) : getState(own).__originalEntityData;
    },
    set: (values: Values) => (getState(own).__originalEntityData = values),
    configurable: true,
  });
}

function manages(manager: EntityOwner, entity: Entity): boolean {
  const identityMap = manager.getUnitOfWork(false).getIdentityMap();
  return identityMap.getByHash(getState(entity).__meta.root, identityMap.getPkHash(entity)) === entity;
}
