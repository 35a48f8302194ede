// gRPC passes a 64-bit integer as a `Long` of the `long` package. The `bson` package has a compatible class.

import { isObject } from '../util/is-object.js';

const INTEGER = /^(?:0|-?[1-9]\d*)$/;

/** Returns the decimal text of a Long, or `undefined` for any other object. */
export function formatLong(instance: { toString(): unknown }): string | undefined {
  // The flag must be inherited, because a client can set the own properties of a DTO.
  const prototype: unknown = Object.getPrototypeOf(instance);
  if (!isObject(prototype) || prototype['__isLong__'] !== true) return undefined;
  const text = typeof instance.toString === 'function' ? instance.toString() : undefined;
  return typeof text === 'string' && INTEGER.test(text) ? text : undefined;
}

/** Whether the value has the properties that remain of a Long in JSON. */
export function isSerializedLong(value: unknown): boolean {
  return isObject(value) && ['low', 'high', 'unsigned'].every((name) => Object.hasOwn(value, name));
}
