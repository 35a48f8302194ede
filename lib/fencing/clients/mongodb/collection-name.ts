import { LockOptionsError } from '../../../core/contract/errors.js';

/** @throws LockOptionsError unless `name` is a plain collection name */
export function validateCollectionName(name: unknown): string {
  if (typeof name === 'string' && /^(?!system\.)[a-z_][\w-]*(\.[\w-]+)*$/i.test(name) && name.length <= 100) {
    return name;
  }

  throw new LockOptionsError(
    'collection',
    "must start with a letter or _, and have at most 100 letters, digits, _, - or dots. It must not start with 'system.'.",
  );
}
