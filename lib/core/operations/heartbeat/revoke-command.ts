/*
 * How a revoke command is stored in a slot, which is the record of the holder's heartbeat. Pages are the extra records
 * of a heartbeat that is too large for its slot. A record without pages has the command in the holder's entry. A record
 * with pages has a list of commands, because the slot may not list the holder. Other processes write both forms.
 */

import { toAsciiJson } from '../../util/record-text.js';
import { parseHolderId } from '../holder-id.js';
import type { HeartbeatRecord, RevokeCommand } from './heartbeat-record.js';

/** Returns the commands that the holder has not confirmed. */
export function getCommands({ holders, commands = [] }: HeartbeatRecord): RevokeCommand[] {
  const inEntries = holders.flatMap(({ id, revoke, endsAt }) =>
    revoke !== undefined && endsAt === undefined ? { id, reason: revoke } : [],
  );
  return [...inEntries, ...commands];
}

/** Whether the slot has a command or a confirmation for this grant. */
export function isRevoked({ holders, commands = [] }: HeartbeatRecord, id: string): boolean {
  const { grantId } = parseHolderId(id);
  return (
    commands.some((command) => command.id === id) ||
    holders.some((holder) => holder.id === grantId && holder.revoke !== undefined)
  );
}

/** Returns the record with the command, or `undefined` if there is no room. */
export function addCommand(
  record: HeartbeatRecord,
  command: RevokeCommand,
  maxLength: number,
): HeartbeatRecord | undefined {
  let result: HeartbeatRecord | undefined = insert(record, command);
  while (result && toAsciiJson(result).length > maxLength) result = dropCopy(result);
  return result;
}

/** Like {@link addCommand}, but cuts the reason until it fits. */
export function addShortenedCommand(
  record: HeartbeatRecord,
  { id, reason }: RevokeCommand,
  maxLength: number,
): HeartbeatRecord | undefined {
  let longest: HeartbeatRecord | undefined;

  for (let length = 0; length < reason.length; length++) {
    const result = addCommand(record, { id, reason: reason.slice(0, length) }, maxLength);
    if (!result) break;
    longest = result;
  }

  return longest;
}

function insert(record: HeartbeatRecord, { id, reason }: RevokeCommand): HeartbeatRecord {
  // The answer to an earlier command must not be taken for the answer to this one.
  const declined = record.declined?.filter(([declinedId]) => declinedId !== id);

  // A command in an entry could not say which readers it applies to.
  if (record.pages || parseHolderId(id).lastReader !== undefined) {
    return { ...record, declined, commands: [...(record.commands ?? []), { id, reason }] };
  }

  const holders = record.holders.map((holder) => (holder.id === id ? { ...holder, revoke: reason } : holder));
  return { ...record, declined, holders };
}

/** Makes room by removing an entry that is also on a page. An entry with a command stays. */
function dropCopy(record: HeartbeatRecord): HeartbeatRecord | undefined {
  const { pages, holders, waits } = record;
  if (!pages) return undefined;

  const omitted = record.omitted + 1;
  if (waits.length > 0) return { ...record, waits: waits.slice(0, -1), omitted };

  const index = holders.findLastIndex(({ revoke, endsAt }) => revoke === undefined || endsAt !== undefined);
  return index < 0 ? undefined : { ...record, holders: holders.toSpliced(index, 1), omitted };
}
