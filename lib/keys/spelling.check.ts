// A parameter that is declared as a number receives a string if no pipe converts it. `'7'` gives the same key as 7, but
// `'07'` gives another one, although a database finds the same row by it. Two calls could then change one row under
// different locks. This file detects such a value.

import type { KeyProblem } from '../core/keys/key-problem.js';
import type { ResolvedPlaceholder } from './argument.resolver.js';
import type { DecoratedMethod } from './decorated-method.js';

/** Also matches an integer that is too large for a number. */
const INTEGER = /^(?:0|-?[1-9]\d*)$/;

/** Whether the placeholder reads a number. The compiler emits the type of a property only if that has a decorator. */
export function isDeclaredAsNumber({ position, path, rest }: ResolvedPlaceholder, method: DecoratedMethod): boolean {
  return !rest && isNumberType(path.reduce(getPropertyType, method.parameterTypes?.[position]));
}

/** Whether the text can be read as a number that is usually written differently. MySQL and `parseInt()` accept `'7x'`. */
export function isOtherSpelling(text: string): boolean {
  if (INTEGER.test(text) || String(Number(text)) === text) return false;
  return !Number.isNaN(Number(text)) || !Number.isNaN(Number.parseFloat(text));
}

/** Finds a misspelled number that a key function has copied from an argument to a whole `:`-separated part of a key. */
export function findMisspelledArgument(
  keys: string | readonly string[],
  args: readonly unknown[],
  { parameterTypes }: DecoratedMethod,
): KeyProblem | undefined {
  for (let position = 0; position < args.length; position++) {
    const value = args[position];
    if (typeof value !== 'string' || !isNumberType(parameterTypes?.[position]) || !isOtherSpelling(value)) continue;
    const key = [keys]
      .flat()
      .find((candidate) => typeof candidate === 'string' && candidate.split(':').includes(value));
    if (key !== undefined) return describeMisspelledNumber(`<${String(position)}>`, key);
  }

  return undefined;
}

export function describeMisspelledNumber(placeholder: string, key: string): KeyProblem {
  const description =
    `has a string with extra characters, such as a leading zero, for the number ${placeholder}, so one row can have ` +
    "several keys. Convert the value first, with `Number(id)` or `@Param('id', ParseIntPipe)`.";
  return { id: 'key-spelling', description, key };
}

function isNumberType(type: unknown): boolean {
  return type === Number || type === BigInt;
}

function getPropertyType(type: unknown, property: string): unknown {
  const prototype: unknown = typeof type === 'function' ? type.prototype : undefined;
  return prototype ? Reflect.getMetadata('design:type', prototype, property) : undefined;
}
