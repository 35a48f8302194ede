import { MAX_KEY_BYTES } from '../contract/key.js';
import { quote } from '../util/record-text.js';
import { warnOnce } from '../warnings/warn.js';
import { warnAboutUnfilledTemplates } from './unfilled-template.js';

/** `null` must be a whole `:`-separated part, because it also appears in real names, such as `file:/dev/null`. */
const MISSING_VALUE = /(?<![a-z\d])(?:undefined|NaN|Invalid Date)(?![a-z\d])|(?<=^|:)null(?=:|$)|\[object \w+\]/;

/**
 * Warns about a key that was visibly built from a missing value, or has a placeholder instead of one. The word may be real
 * data, so this does not throw.
 */
export function warnAboutMissingValues(keys: unknown): void {
  warnAboutUnfilledTemplates(keys);

  for (const key of Array.isArray(keys) ? (keys as unknown[]) : [keys]) {
    const match = typeof key === 'string' && key.length <= MAX_KEY_BYTES && MISSING_VALUE.exec(key);
    if (!match) continue;
    warnOnce(
      'key-missing-value',
      `The lock key ${quote(key)} contains \`${match[0]}\`, so a value is probably missing or has the wrong type. All such calls share this key, and once() runs only the first of them. Validate the value before you build the key.`,
      key.split(':', 1)[0],
    );
  }
}
