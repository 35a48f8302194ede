/*
 * The heartbeat record: what one Locker holds and waits for. It is stored as JSON, so the field names must not change.
 * All times are in ms since the Unix epoch, on the backend's clock.
 *
 * Each holder or wait is an "entry". The record is stored in the Locker's "slot" (`heartbeat-slots.ts`), whose length
 * is limited. If the entries do not fit, they are stored in further records, the "pages" (`page-writer.ts`).
 */

import { isObject } from '../../util/is-object.js';
import type { LockMode } from '../../contract/backend.js';
import type { LockRole } from '../../contract/options.js';
import { parseVersionedJson, toAsciiJson } from '../../util/record-text.js';
import {
  type Fields,
  hasFields,
  isCount,
  isNumber,
  isText,
  isToken,
  listOf,
  objectOf,
  optional,
} from '../../util/field-checks.js';

/** A Locker writes a heartbeat at this interval, and reports the leases and waits that are at least this old. */
export const HEARTBEAT_INTERVAL_MS = 1_000;
/** A process whose last heartbeat is older than this counts as silent. */
export const SILENT_AFTER_MS = 5_000;
/** A record outlives its longest lease by this long. An empty record also reserves its slot for this long. */
const RECORD_GRACE_MS = 60_000;
/** The part of the length limit that stays free for revoke commands. */
const COMMAND_RESERVE = 1 / 8;
/** More entries than this never fit into a slot. */
const MAX_SLOT_ENTRIES = 250;

interface ReportedCall {
  readonly key: string;
  readonly mode: LockMode;
  readonly method?: string | undefined;
  readonly label?: string | undefined;
  readonly permits?: number | undefined;
  /** The number of callers. */
  readonly count: number;
  /** When the oldest caller got the lock, or began to wait. */
  readonly since: number;
}

export type ReportedWait = ReportedCall;

export interface ReportedHolder extends ReportedCall {
  readonly id: string;
  /** The number of the newest reader of a read lock. See `holder-id.ts`. */
  readonly lastReader?: number | undefined;
  readonly token: string;
  /** The hold's block of fencing tokens: the first token, and the number of tokens. */
  readonly block: readonly [string, number];
  readonly leaseMs: number;
  readonly role?: LockRole | undefined;
  readonly waitsFor?: readonly string[] | undefined;
  /** Equal for the grants of one call, within this record and its pages. */
  readonly call?: number | undefined;
  /** The reason of a revocation. The process that calls `revoke()` adds it, as a command to the holder. */
  readonly revoke?: string | undefined;
  /** When the revoked hold ends at the latest. The holder adds it, as its confirmation. */
  readonly endsAt?: number | undefined;
}

export type Entry = ReportedHolder | ReportedWait;

export interface RevokeCommand {
  /** The `id` of the holder, as it was listed. */
  readonly id: string;
  readonly reason: string;
}

export type DeclineCause = 'ended' | 'newerReaders';

/**
 * A command that the holder has read, and that has changed nothing. It is shorter than the command, so that a slot has
 * room to decline all commands that it had room for.
 */
export type DeclinedCommand = readonly [id: string, cause: DeclineCause];

export interface PageSummary {
  readonly count: number;
  /** The record's time to live, which also covers the leases on the pages. */
  readonly keepMs: number;
  /** The number of entries that have not been written to their pages yet. */
  readonly unwritten: number;
}

export interface Activity {
  readonly holders: readonly ReportedHolder[];
  readonly waits: readonly ReportedWait[];
}

export interface HeartbeatRecord extends Activity {
  readonly v: 1;
  /** The ID of the Locker that owns the slot. */
  readonly locker: string;
  /** Makes every text unique, because a backend treats an equal text as a retry. */
  readonly sequence: number;
  readonly host: string;
  readonly pid: number;
  readonly instance: string;
  readonly at: number;
  /** The number of holders and waits that did not fit into the slot. */
  readonly omitted: number;
  /** Set if the entries do not fit into the slot. The pages then have all of them. */
  readonly pages?: PageSummary | undefined;
  /** The commands that other processes have added, unless they are in the holder's entry. */
  readonly commands?: readonly RevokeCommand[] | undefined;
  /** Newest first. */
  readonly declined?: readonly DeclinedCommand[] | undefined;
}

export function isHolder(entry: Entry): entry is ReportedHolder {
  return 'id' in entry;
}

/** Identifies a grant, or the callers of one method in a local queue, within one Locker. */
export function getEntryId(entry: Entry): string {
  return isHolder(entry) ? entry.id : JSON.stringify([entry.key, entry.mode, entry.permits, entry.method, entry.label]);
}

/**
 * Returns the record with as many entries as fit, given that both lists are sorted oldest first. Holders and waits take
 * turns, so that neither list can displace the other.
 */
export function fitRecord(record: HeartbeatRecord, maxLength: number): HeartbeatRecord {
  const total = record.holders.length + record.waits.length;
  const holders: ReportedHolder[] = [];
  const waits: ReportedWait[] = [];
  const declined: DeclinedCommand[] = [];
  const fitted = { ...record, holders, waits, declined: record.declined && declined };
  let room = maxLength * (1 - COMMAND_RESERVE) - toAsciiJson({ ...fitted, omitted: total }).length;
  const addIfFits = <Entry extends object>(list: Entry[], entry: Entry): boolean => {
    const length = toAsciiJson(entry).length + 1;
    if (length > room) return false;
    list.push(entry);
    room -= length;
    return true;
  };

  // `revoke()` is waiting for these answers, so they come first. A confirmation can do without its reason.
  for (const command of record.declined ?? []) addIfFits(declined, command);

  for (const holder of record.holders.filter(({ revoke }) => revoke !== undefined).slice(0, MAX_SLOT_ENTRIES)) {
    if (!addIfFits(holders, holder)) addIfFits(holders, { ...holder, revoke: '' });
  }

  for (let index = 0; index < Math.min(total, MAX_SLOT_ENTRIES); index++) {
    const [holder, wait] = [record.holders[index], record.waits[index]];
    if (holder && holder.revoke === undefined) addIfFits(holders, holder);
    if (wait) addIfFits(waits, wait);
  }

  return { ...fitted, omitted: record.omitted + total - holders.length - waits.length };
}

/** The record's time to live. A dead holder stays visible for as long as its lease blocks the key. */
export function getRecordTtlMs({ holders, pages }: HeartbeatRecord): number {
  const longestLeaseMs = holders.reduce((longest, { leaseMs }) => Math.max(longest, leaseMs), 0);
  return Math.ceil(Math.max(longestLeaseMs + RECORD_GRACE_MS, pages?.keepMs ?? 0));
}

/** Returns `undefined` if the text is invalid or has another format version. Unknown fields are kept. */
export function parseHeartbeat(text: string): HeartbeatRecord | undefined {
  const record = parseVersionedJson(text);
  return hasFields(record, RECORD_FIELDS) ? (record as unknown as HeartbeatRecord) : undefined;
}

export function isEntry(value: unknown): value is Entry {
  return isObject(value) && hasFields(value, 'id' in value ? HOLDER_FIELDS : CALL_FIELDS);
}

const CALL_FIELDS: Fields<ReportedCall> = {
  key: isText,
  mode: (value) => value === 'exclusive' || value === 'shared',
  method: optional(isText),
  label: optional(isText),
  permits: optional(isNumber),
  count: isNumber,
  since: isNumber,
};

const HOLDER_FIELDS: Fields<ReportedHolder> = {
  ...CALL_FIELDS,
  id: isText,
  lastReader: optional(isCount),
  token: isToken,
  block: (value) => Array.isArray(value) && isToken(value[0]) && Number.isSafeInteger(value[1]),
  leaseMs: isNumber,
  role: optional(isText),
  waitsFor: optional(listOf(isText)),
  call: optional(isNumber),
  revoke: optional(isText),
  endsAt: optional(isNumber),
};

const PAGE_SUMMARY_FIELDS: Fields<PageSummary> = { count: isCount, keepMs: isNumber, unwritten: isNumber };
const COMMAND_FIELDS: Fields<RevokeCommand> = { id: isText, reason: isText };

const RECORD_FIELDS: Fields<HeartbeatRecord> = {
  v: isNumber,
  locker: isText,
  sequence: isNumber,
  host: isText,
  pid: isNumber,
  instance: isText,
  at: isNumber,
  omitted: isNumber,
  holders: listOf(objectOf(HOLDER_FIELDS)),
  waits: listOf((value) => isEntry(value) && !isHolder(value)),
  pages: optional(objectOf(PAGE_SUMMARY_FIELDS)),
  commands: optional(listOf(objectOf(COMMAND_FIELDS))),
  declined: optional(listOf(listOf(isText))),
};
