import { warnOnce } from '../warnings/warn.js';
import { LockOptionsError } from './errors.js';

/** A ':' would be ambiguous: namespace 'a' with key 'b:c' must differ from namespace 'a:b' with key 'c'. */
const NAMESPACE = /^[\w.~-]{1,64}$/;
const MISSING_VALUE = /(?<![a-zA-Z\d])(?:undefined|null|NaN)(?![a-zA-Z\d])/;

/** Validates the option `namespace`, and warns if it was visibly built from a missing value. */
export function parseNamespace(value: unknown): string {
  if (typeof value !== 'string' || !NAMESPACE.test(value)) {
    throw new LockOptionsError(
      'namespace',
      "must have 1 to 64 characters, and contain only letters, digits, '.', '_', '~' or '-'.",
    );
  }

  const missing = MISSING_VALUE.exec(value);

  if (missing) {
    warnOnce(
      'key-namespace-missing-value',
      `The namespace '${value}' contains \`${missing[0]}\`, so a variable is probably not set. Stop all instances before you set it, because two namespaces share no locks. Finished once() tasks run again in a new namespace.`,
    );
  }

  return value;
}
