// Finds the UUIDs and ObjectIds in a key, and converts their case. A database finds the same row by both forms of such
// an ID, so both must give the same lock (see `key-spelling.ts`).
//
// Converting a further kind of ID changes its keys, so processes of the last release would no longer exclude current ones.

import { MAX_KEY_BYTES } from '../contract/key.js';

const OBJECT_ID_LENGTH = 24;
/** An upper-case digit with at least half of an ID before or after it. A quick test that rules out nearly all keys. */
const POSSIBLE_ID = /[A-F](?:(?<=[\dA-Fa-f-]{12})|(?=[\dA-Fa-f-]{12}))/;
/** An escaped character, such as `%3A`. Its digits must stay in upper case, and are no part of an ID beside it. */
const ESCAPE_SEQUENCE = /(%[\dA-F]{2})/;
const ESCAPED_HYPHEN = '%2D';
/** A UUID from a template such as `<shop>-<id>`, which escapes its hyphens. */
const ESCAPED_UUID = /(?<!%[\dA-F]?)[\dA-Fa-f]{8}(?:%2D[\dA-Fa-f]{4}){3}%2D[\dA-Fa-f]{12}/g;
/** An ObjectId must be a whole word, because it would otherwise match a part of every hash. */
const HEXADECIMAL_ID = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|(?<![\da-z])[\da-f]{24}(?![\da-z])/gi;

/** Returns the key with its UUIDs and ObjectIds in lower case. An invalid key is returned as it is. */
export function lowerCaseIds(key: string): string {
  const mayChange = mayHaveId(key) && (POSSIBLE_ID.test(key) || key.includes(ESCAPED_HYPHEN));
  return mayChange ? replaceIds(key, (id) => id.toLowerCase()) : key;
}

export function hasUpperCaseId(key: string): boolean {
  return mayHaveId(key) && lowerCaseIds(key) !== key;
}

/** The opposite of {@link lowerCaseIds}. */
export function upperCaseIds(key: string): string {
  return mayHaveId(key) ? replaceIds(key, (id) => id.toUpperCase()) : key;
}

function mayHaveId(key: unknown): boolean {
  return typeof key === 'string' && key.length >= OBJECT_ID_LENGTH && key.length <= MAX_KEY_BYTES;
}

function replaceIds(key: string, convert: (id: string) => string): string {
  const convertGroups = (uuid: string): string => uuid.split(ESCAPED_HYPHEN).map(convert).join(ESCAPED_HYPHEN);

  // The escape sequences are the parts at odd positions.
  const parts = key.replace(ESCAPED_UUID, convertGroups).split(ESCAPE_SEQUENCE);
  return parts.map((part, index) => (index % 2 === 0 ? part.replace(HEXADECIMAL_ID, convert) : part)).join('');
}
