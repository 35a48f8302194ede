// A database finds one row by the upper-case and the lower-case form of a UUID or an ObjectId.
//
// Version 2.0.0 refuses to lock exactly the keys that `lowerCaseIds()` changes. Converting any other key would stop this
// version from excluding that one.

import { MAX_KEY_BYTES } from '../contract/key.js';

const OBJECT_ID_LENGTH = 24;
/** An upper-case digit with at least half of an ID before or after it. A quick test that rules out nearly all keys. */
const POSSIBLE_ID = /[A-F](?:(?<=[\dA-Fa-f-]{12})|(?=[\dA-Fa-f-]{12}))/;
/** Its digits are in upper case, and are no part of the ID beside it. */
const ESCAPE_SEQUENCE = /(%[\dA-F]{2})/;
const ESCAPED_HYPHEN = '%2D';
/** An ObjectId must be a whole word, because it would otherwise match a part of every hash. */
const HEXADECIMAL_ID = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|(?<![\da-z])[\da-f]{24}(?![\da-z])/gi;

/** Returns the key with its UUIDs and ObjectIds in lower case. An invalid key is returned as it is. */
export function lowerCaseIds(key: string): string {
  return mayHaveId(key) && POSSIBLE_ID.test(key) ? replaceIds(key, (id) => id.toLowerCase()) : key;
}

export function hasUpperCaseId(key: string): boolean {
  return mayHaveId(key) && lowerCaseIds(key) !== key;
}

/** Whether the key has an upper-case UUID whose hyphens a template such as `<a>-<b>` has escaped. */
export function hasEscapedUpperCaseId(key: string): boolean {
  if (!mayHaveId(key) || !key.includes(ESCAPED_HYPHEN)) return false;
  return hasUpperCaseId(lowerCaseIds(key).replaceAll(ESCAPED_HYPHEN, '-'));
}

/** The opposite of {@link lowerCaseIds}. */
export function upperCaseIds(key: string): string {
  return mayHaveId(key) ? replaceIds(key, (id) => id.toUpperCase()) : key;
}

function mayHaveId(key: unknown): boolean {
  return typeof key === 'string' && key.length >= OBJECT_ID_LENGTH && key.length <= MAX_KEY_BYTES;
}

function replaceIds(key: string, convert: (id: string) => string): string {
  // The escape sequences are the parts at odd positions.
  const parts = key.split(ESCAPE_SEQUENCE);
  return parts.map((part, index) => (index % 2 === 0 ? part.replace(HEXADECIMAL_ID, convert) : part)).join('');
}
