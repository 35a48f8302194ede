/*
 * Checks the items that are passed to a method with `batch`. After a rollback, the method runs again with the same
 * items, so they must not keep anything of the failed transaction, such as a generated ID.
 *
 * The checks follow an item's enumerable properties, arrays, Maps and Sets. They do not see the bytes of a Buffer, or
 * what a `#private` field, a non-enumerable property, a symbol key of an array or a closure holds.
 *
 * They call an item's own getters again when a run starts, outside the caller's async context. A getter that throws
 * then fails every call of the run.
 */

import { types } from 'node:util';
import { LockUsageError } from '../../core/contract/errors.js';
import { getTarget } from '../../fencing/clients/mikro-orm/mikro-orm.entity.js';
import { hasMethods } from '../../fencing/transaction/client/transaction-client.js';

/** An item that refers to a request or a client can reach most objects of the application. */
const MAX_OBJECTS = 10_000;

/** @throws LockUsageError if the item cannot be checked, or has a MikroORM entity */
export function checkItem(name: string, item: unknown): void {
  const objects = listObjects([item], MAX_OBJECTS);
  const rule = `${name} has the option \`batch\`, so its items must be plain data`;
  if (objects.some(isDeferred)) throw new LockUsageError(`${rule}, without a promise, an iterator or a stream.`);
  // After a rollback, MikroORM would take such an entity for stored, and a repeat would not insert it.
  if (objects.some(getTarget)) throw new LockUsageError(`${rule}, not MikroORM entities.`);

  if (objects.length > MAX_OBJECTS) {
    throw new LockUsageError(`${rule}, but one refers to more than ${MAX_OBJECTS} objects.`);
  }
}

/** Returns a snapshot of the items' contents. `BatchRun` compares two snapshots to see whether an item has changed. */
export function readProperties(items: readonly unknown[]): unknown[] {
  return listObjects(items).map(listContents);
}

/** Returns the objects among `roots` and in them. It stops once it has found more than `limit`. */
function listObjects(roots: readonly unknown[], limit = Infinity): object[] {
  const objects = new Set(roots.filter(isData));

  for (const parent of objects) {
    if (objects.size > limit) break;
    for (const value of listContents(parent).filter(isData)) objects.add(value);
  }

  return [...objects];
}

function listContents(object: object): unknown[] {
  // Iterating would visit every hole of a sparse array, and listing the keys is slow for a large one.
  if (Array.isArray(object)) return [object.length, ...Object.values<unknown>(object)];
  // Unlike Object.entries(), this includes symbol keys.
  const copy: Record<PropertyKey, unknown> = { ...object };
  const properties = Reflect.ownKeys(copy).flatMap((key) => [key, copy[key]]);
  if (types.isDate(object)) return [...properties, object.getTime()];
  if (types.isMap(object) || types.isSet(object)) return [...properties, ...[...object.entries()].flat()];
  return properties;
}

/** Returns whether the object delivers its values later or only once, so that they cannot be checked. */
function isDeferred(object: object): boolean {
  const isIterator = Symbol.iterator in object && hasMethods(object, 'next');
  return isIterator || types.isPromise(object) || Symbol.asyncIterator in object;
}

function isData(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !ArrayBuffer.isView(value);
}
