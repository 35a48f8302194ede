import type { Connection } from './connection.js';
import { isKeeperError } from './keeper-error.js';

/**
 * Creates a persistent znode and any missing ancestors. It works from the bottom up, because the user may lack the
 * permission to create znodes nearer the root.
 */
export async function ensurePath(connection: Connection, path: string): Promise<void> {
  // The root znode always exists.
  if (path === '') return;
  const create = (): Promise<void> => ignoreNodeExists(connection.create(path, 'PERSISTENT'));

  try {
    await create();
  } catch (error) {
    if (!isKeeperError(error, 'noNode')) throw error;
    await ensurePath(connection, path.slice(0, path.lastIndexOf('/')));
    await create();
  }
}

export async function ignoreNodeExists(creation: Promise<unknown>): Promise<void> {
  try {
    await creation;
  } catch (error) {
    if (!isKeeperError(error, 'nodeExists')) throw error;
  }
}

/** Matches keys that need no encoding, which most keys do not. One test is cheaper than a search and replace. */
const SAFE_SEGMENT = /^(?!\.\.?$)[!-$&-.0-~]+$/;

/**
 * Converts a key to a single path segment. Percent-encodes the characters that ZooKeeper or its tools cannot handle
 * there.
 */
export function encodePathSegment(key: string): string {
  if (SAFE_SEGMENT.test(key)) return key;
  if (key === '.' || key === '..') return key.replaceAll('.', '%2E');
  return key.replaceAll(/[^!-~]|[/%]/gu, (character) =>
    [...Buffer.from(character)].map((byte) => `%${byte.toString(16).toUpperCase().padStart(2, '0')}`).join(''),
  );
}
