/*
 * Lets a release notify only the process that is next in the queue. Each backend listens on a channel of its own, and
 * stores its exclusive owners as version 8 UUIDs that end with the ID of that channel. No grant depends on this encoding:
 * statements compare whole names. docs/internals/storage-formats.md specifies it.
 */

import { hash, randomBytes } from 'node:crypto';
import { ENTRY_END } from '../table/lock-row.js';

const CHANNEL_PREFIX = 'nestjs_locked_';
const UUID_LENGTH = 36;
const ID_LENGTH = 8;

export class ProcessChannel {
  /** If two processes have the same ID, they only receive each other's notifications. */
  readonly #id = randomBytes(ID_LENGTH / 2).toString('hex');
  readonly name = CHANNEL_PREFIX + this.#id;

  /** Returns the name under which this process stores an exclusive owner. An ID that is no UUID stays as it is. */
  toStoredName(owner: string): string {
    return owner.length === UUID_LENGTH ? toNamePrefix(owner) + this.#id : owner;
  }
}

/** Finds the name under which any process, of any version, has stored this owner. */
export function findStoredName(owner: string, names: readonly string[]): string | undefined {
  const prefix = toNamePrefix(owner);
  return names.find((name) => name === owner || name.startsWith(prefix));
}

/** SQL: the channel of the row's holder, or `sharedChannel` if its name encodes none. */
export function holderChannelSql(sharedChannel: string): string {
  const id = `substr(owner, ${UUID_LENGTH - ID_LENGTH + 1}, ${ID_LENGTH})`;
  return `CASE WHEN owner LIKE '________-____-8___-____-____________${ENTRY_END}%' THEN '${CHANNEL_PREFIX}' || ${id} ELSE ${sharedChannel} END`;
}

/** The owner is hashed, so that IDs that differ only in their last digits keep different names. */
function toNamePrefix(owner: string): string {
  const hex = hash('sha256', owner);
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-8${hex.slice(12, 15)}-8${hex.slice(15, 18)}-${hex.slice(18, 22)}`;
}
