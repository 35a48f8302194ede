// A cache key often has a client's text, such as a URL or a slug. If a value cannot be cached safely under such a key, it is
// loaded without the cache, so that the client still gets its answer.

import { assertKeyText, toStoreKey } from '../../contract/key.js';
import { checkRecordKey, findMissingText, refuseMissingPart } from '../../diagnostics/missing-value.js';
import type { StrictMode } from '../../diagnostics/strict-mode.js';
import { quote } from '../../util/record-text.js';
import { warnOnce } from '../../warnings/warn.js';

/**
 * Appended to the cache key to form the lock key, so that the calling method can hold its own lock with the plain key.
 */
export const LOCK_SUFFIX = '#refresh';

/** How much of a key a warning shows. */
const SHOWN_LENGTH = 80;

/**
 * Checks the key of `refresh()` or `invalidate()`, and warns if it is unusable.
 *
 * @returns the full key of the lock for its loads, or `undefined` if the key is unusable
 * @throws LockKeyError if the key is empty or no string, or if a whole part of it is a missing value
 */
export function checkCacheKey(key: string, namespace: string, strict: StrictMode | undefined): string | undefined {
  assertKeyText(key);

  if (strict?.refuses('key-record-missing-value')) {
    refuseMissingPart(key, namespace, strict);
    const text = findMissingText(key);

    if (text !== undefined) {
      warnAboutUnusableKey(key, `It contains ${text}, so a value may be missing. Correct that value, or use its hash.`);
      return undefined;
    }
  }

  checkRecordKey(key, namespace, strict);

  try {
    return toStoreKey(namespace, key + LOCK_SUFFIX);
  } catch (error) {
    warnAboutUnusableKey(key, `It cannot be locked. ${(error as Error).message} Use a hash of the text instead.`);
    return undefined;
  }
}

/** Warns once for each cause, because clients can send any number of such keys. */
function warnAboutUnusableKey(key: string, cause: string): void {
  const shown = key.length > SHOWN_LENGTH ? `${key.slice(0, SHOWN_LENGTH)}…` : key;
  const message = `Every call loads the value of the cache key ${quote(shown)} without the cache. ${cause}`;
  warnOnce('cache-unusable-key', message, cause);
}
