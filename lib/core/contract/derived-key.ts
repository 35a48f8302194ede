/* The keys of the records that this package stores beside a user's key. */

import { hash } from '../util/hash.js';
import { MAX_KEY_BYTES } from './key.js';

export const JOB_FACTS_SUFFIX = '#job-facts';

/**
 * Appends the suffix. If the result is too long, the key is hashed. Its namespace stays, because a backend's access
 * rules can depend on it.
 */
export function toDerivedKey(fullKey: string, suffix: string): string {
  if (Buffer.byteLength(fullKey + suffix) <= MAX_KEY_BYTES) return fullKey + suffix;

  const [namespace = ''] = /^[\w.~-]{1,64}:/.exec(fullKey) ?? [];
  return namespace + hash(fullKey) + suffix;
}

export function getJobFactsKey(fullKey: string): string {
  return toDerivedKey(fullKey, JOB_FACTS_SUFFIX);
}
