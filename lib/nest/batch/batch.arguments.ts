import { LockUsageError } from '../../core/contract/errors.js';
import { formatId } from '../../core/keys/part.validator.js';
import { checkItem } from './batch.items.js';

/**
 * Checks the arguments of a method with `batch`, and returns the text by which its calls are grouped. The text is equal
 * for calls with the same key and equal arguments, apart from the last one, which is the list of items.
 *
 * @throws LockUsageError if the call cannot be compared with others
 */
export function describeArguments(name: string, key: string | readonly string[], args: readonly unknown[]): string {
  if (typeof key !== 'string') {
    throw new LockUsageError(`The key function of ${name} returned an array, but \`batch\` requires one key.`);
  }

  const list = args.at(-1);

  if (!Array.isArray(list)) {
    throw new LockUsageError(`${name} has the option \`batch\`, so its last argument must be an array of items.`);
  }

  for (const item of list) checkItem(name, item);
  const values = args.slice(0, -1).map((value, index) => {
    if (Object(value) !== value && typeof value !== 'symbol') return `${typeof value} ${String(value)}`;
    const id = formatId(value as object);
    if (id !== undefined) return `object ${id}`;
    throw new LockUsageError(
      `Argument ${index + 1} of ${name} is an object or a symbol, which \`batch\` cannot compare with that of another call. ` +
        'Pass another primitive value, a Long, an ObjectId or a UUID, or make it part of each item.',
    );
  });
  return JSON.stringify([key, ...values]);
}
