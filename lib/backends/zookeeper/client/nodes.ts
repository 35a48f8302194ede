import type { Connection } from './connection.js';
import { isKeeperError } from './keeper-error.js';

/** Makes a node, and what stands above it as far as that is missing: elsewhere one may have no right to make anything. */
export async function ensurePath(connection: Connection, path: string): Promise<void> {
  // The root is there.
  if (path === '') return;
  const make = (): Promise<void> => ignoreNodeExists(connection.create(path, 'PERSISTENT'));
  try {
    await make();
  } catch (error) {
    if (!isKeeperError(error, 'noNode')) throw error;
    await ensurePath(connection, path.slice(0, path.lastIndexOf('/')));
    await make();
  }
}

export async function ignoreNodeExists(making: Promise<unknown>): Promise<void> {
  try {
    await making;
  } catch (error) {
    if (!isKeeperError(error, 'nodeExists')) throw error;
  }
}

/** Most keys; a test of the whole costs less than a look at every character. */
const PLAIN = /^(?!\.\.?$)[!-$&-.0-~]+$/;

/** One component of a path for each key: what ZooKeeper or its tools cannot take there is percent-encoded. */
export function encodePathSegment(key: string): string {
  if (PLAIN.test(key)) return key;
  if (key === '.' || key === '..') return key.replaceAll('.', '%2E');
  return key.replaceAll(/[^!-~]|[/%]/gu, (character) =>
    [...Buffer.from(character)].map((byte) => `%${byte.toString(16).toUpperCase().padStart(2, '0')}`).join(''),
  );
}
