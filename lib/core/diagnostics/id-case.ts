// A database finds one row by the upper-case and the lower-case form of a UUID or an ObjectId, which are different keys.
// The case is never converted, because all processes must agree on a key, and records are stored under it.

import { MAX_KEY_BYTES } from '../contract/key.js';
import { refuseKey, warnAboutKey } from './key-refusal.js';
import type { StrictMode } from './strict-mode.js';

const OBJECT_ID_LENGTH = 24;
const UPPER_CASE_DIGIT = /[A-F]/;
/** An upper-case digit with at least half of an ID before or after it. A quick test that rules out nearly all keys. */
const POSSIBLE_ID = /[A-F](?:(?<=[\dA-Fa-f-]{12})|(?=[\dA-Fa-f-]{12}))/;
/** Its digits are in upper case, and are no part of the ID beside it. */
const ESCAPE_SEQUENCE = /%[\dA-F]{2}/g;
/** An ObjectId must be a whole word, because it would otherwise match a part of every hash. */
const HEXADECIMAL_ID = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|(?<![\da-z])[\da-f]{24}(?![\da-z])/gi;

const RISK = 'has a UUID or an ObjectId with upper-case letters, so one row can have several keys.';

/**
 * Checks the keys of a lock. It ignores invalid ones, which the call reports itself.
 *
 * @throws LockKeyError if a key has an ID in upper case, unless `strict` allows that
 */
export function refuseUpperCaseIds(keys: unknown, namespace: string, strict: StrictMode | undefined): void {
  if (Array.isArray(keys)) {
    for (const key of keys as unknown[]) if (typeof key === 'string') refuseUpperCaseIds(key, namespace, strict);
  } else if (typeof keys === 'string' && hasUpperCaseId(keys)) {
    const description = `${RISK} Convert the ID first, with \`id.toLowerCase()\`. ParseUUIDPipe keeps the case.`;
    refuseKey({ id: 'key-spelling', description, key: keys }, namespace, strict);
  }
}

/** For a key whose stored record a conversion would abandon, or whose refusal would only be logged. */
export function warnAboutUpperCaseId(key: string): void {
  if (!hasUpperCaseId(key)) return;
  const description = `${RISK} Convert the IDs of new keys with \`id.toLowerCase()\`. An existing once(), job or claim key must keep its spelling.`;
  warnAboutKey({ id: 'key-spelling', description, key });
}

function hasUpperCaseId(key: string): boolean {
  if (key.length < OBJECT_ID_LENGTH || key.length > MAX_KEY_BYTES || !POSSIBLE_ID.test(key)) return false;
  const ids = key.replace(ESCAPE_SEQUENCE, ':').match(HEXADECIMAL_ID);
  return ids?.some((id) => UPPER_CASE_DIGIT.test(id)) ?? false;
}
