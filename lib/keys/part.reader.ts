import { LockKeyError, LockUsageError } from '../core/contract/errors.js';
import { isCodeOnlyValue, toKeyPart, type UsageErrorFactory } from '../core/keys/part.validator.js';
import type { DefaultValues, ResolvedPlaceholder } from './argument.resolver.js';
import { rewriteExpression } from './template.parser.js';

const ADVICE = {
  forArray: 'To lock each element, use a key function.',
  forInstance: 'Use a key function to convert it to a string.',
};

const DEFAULT_VALUE_ADVICE =
  'The default value of the parameter does not apply, because the key is built before the method runs. ' +
  'Pass the value, or use a key function with the same default.';

/**
 * Reads the value of one placeholder from the arguments of a call and returns it as an unescaped string.
 *
 * Error messages name the placeholder and the value's type, but never the value.
 *
 * @param defaults The default values that the method's signature has for the placeholder.
 * @throws LockKeyError if the value is invalid and could have come from a client. Clients may see this message, so it
 * does not contain the method name.
 * @throws LockUsageError if only application code can produce such a value. This message goes to the log and names
 * `method`.
 */
export function readPart(
  args: readonly unknown[],
  argument: ResolvedPlaceholder,
  method: string,
  defaults?: DefaultValues,
): string {
  const createUsageError = (problem: string, cause?: unknown) =>
    new LockUsageError(`Key part ${argument.text} of ${method} ${problem}`, { cause });

  let value: unknown;

  try {
    const start = argument.rest ? args.slice(argument.position) : args[argument.position];
    value = readPath(start, argument, createUsageError);
    return toKeyPart(value, argument.text, ADVICE, createUsageError);
  } catch (error) {
    const hasDefault = args[argument.position] === undefined ? defaults?.ofArgument : defaults?.ofProperty;

    if (error instanceof LockKeyError && hasDefault && value === undefined) {
      throw new LockKeyError(`${error.message} ${DEFAULT_VALUE_ADVICE}`);
    }

    if (error instanceof LockKeyError || error instanceof LockUsageError) throw error;
    // A getter or Proxy threw. Clients cannot send such objects, so this is a usage error.
    throw createUsageError('could not be read.', error);
  }
}

/**
 * Follows the property path. Reads only own properties and the getters of classes, so that a polluted prototype cannot
 * affect the key.
 */
function readPath(start: unknown, placeholder: ResolvedPlaceholder, createUsageError: UsageErrorFactory): unknown {
  let value = start;
  for (const segment of placeholder.path) {
    if (value === undefined || value === null || !(Object.hasOwn(value, segment) || hasClassGetter(value, segment))) {
      const isInherited = isCodeOnlyValue(value) && segment in Object(value);
      throw isInherited
        ? createUsageError(
            `has no own property or getter \`${segment}\`. To read an inherited property, use a key function.`,
          )
        : new LockKeyError(describeMissingProperty(placeholder, segment));
    }

    value = (value as Record<string, unknown>)[segment];
  }

  return value;
}

function describeMissingProperty(placeholder: ResolvedPlaceholder, property: string): string {
  const problem = `Key part ${placeholder.text} has no value, because the property \`${property}\` is missing.`;
  const rewritten = rewriteExpression(placeholder);
  if (!rewritten) return problem;
  return `${problem} A placeholder separates properties only with dots. Did you mean \`${rewritten.text}\`?`;
}

function hasClassGetter(value: unknown, name: string): boolean {
  let prototype = Object.getPrototypeOf(value) as object | null;
  // Stops before the end of the chain, which is the Object.prototype of this or another realm.
  while (prototype !== null && Object.getPrototypeOf(prototype) !== null) {
    const descriptor = Object.getOwnPropertyDescriptor(prototype, name);
    if (descriptor) return Object.hasOwn(descriptor, 'get');
    prototype = Object.getPrototypeOf(prototype) as object | null;
  }

  return false;
}
