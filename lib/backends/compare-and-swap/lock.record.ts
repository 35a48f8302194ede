/*
 * Parses and formats a lock record, which has the holders, the queue and the last fencing token of one key.
 * docs/internals/storage-formats.md specifies it.
 */
import { createHash } from 'node:crypto';
import type { Wish } from '../../core/contract/backend.js';
import { UnreadableRecordError } from './record.error.js';

/**
 * When an entry (a holder or a waiter) expires. A process does not know in advance when the server will apply its
 * write, so it stores a new lease as `"+10000"`: 10 s after the server's timestamp of that write. The next write
 * replaces that timestamp, and therefore converts the expiry to an absolute time.
 */
export interface Expiry {
  /** The server's time in ms. For an entry with `afterWriteMs`, it is an estimate and is not stored. */
  readonly at: number;
  /** If set, the entry is stored as expiring this long after the server's timestamp of the next write. */
  readonly afterWriteMs?: number;
  /** Whether `at` was computed from an estimated timestamp. Such an expiry must never be stored. */
  readonly isEstimated?: boolean;
  /** Whether the record's latest write started or extended the entry. */
  readonly isFromLastWrite?: boolean;
}

/** A request in the queue. */
export interface Waiter extends Wish {
  /** The digest of the owner ID. */
  readonly owner: string;
  expiry: Expiry;
}

/** A hold, or a released hold that keeps the key locked for `minHold`. */
export interface Holder extends Wish {
  /** The digest of the owner ID, or `null` if the hold was released. */
  owner: string | null;
  expiry: Expiry;
  readonly firstToken: number;
  readonly tokenCount: number;
}

/** The state of one key. */
export interface LockRecord {
  /** The highest fencing token that may have been used. */
  lastToken: number;
  holders: Holder[];
  /** In order of arrival. */
  waiters: Waiter[];
  /** The shortened owner digests of the latest releases, oldest first. A retried release finds its result here. */
  released: string[];
}

const FORMAT_VERSION = 1;
/** The maximum number of fencing tokens in one grant. */
export const MAX_TURNS = 2 ** 16;
/**
 * The number of releases that a record lists. If a release gets no reply and this many others follow, the holder cannot tell
 * whether its release was applied. The call succeeds while its lease cannot have expired, even if a clock jump had ended the
 * lease. After that, it fails with LockLostError. It also fails if the driver repeats the release, because that conflict
 * looks like a deleted record. Fencing tokens are not affected.
 */
export const MAX_RELEASED = 16;
export const RELEASED_DIGEST_LENGTH = 8;
const OWNER_DIGEST_LENGTH = 22;

/** The longest possible texts of the parts of a record. */
const MAX_FRAME_LENGTH = 250;
const MAX_HOLDER_LENGTH = 88;
const MAX_WAITER_LENGTH = 65;

/** Returns how many holders, and how many waiters in addition, always fit into a text of the given length. */
export function getCapacity(maxTextLength: number): number {
  return Math.floor((maxTextLength - MAX_FRAME_LENGTH) / (MAX_HOLDER_LENGTH + MAX_WAITER_LENGTH));
}

/** Returns the stored form of an owner ID. It has a fixed length, and does not reveal the ID. */
export function digestOwner(owner: string): string {
  return createHash('sha256').update(owner).digest('base64url').slice(0, OWNER_DIGEST_LENGTH);
}

export function formatLockRecord({ lastToken, holders, waiters, released }: LockRecord): string {
  return JSON.stringify({
    v: FORMAT_VERSION,
    token: lastToken,
    holders: holders.map((holder) => [...formatEntry(holder), holder.firstToken, holder.tokenCount]),
    waiters: waiters.map(formatEntry),
    released,
  });
}

function formatEntry({ owner, mode, permits, expiry }: Holder | Waiter): unknown[] {
  const access = mode === 'exclusive' ? 'x' : (permits ?? 's');
  return [owner, access, expiry.afterWriteMs === undefined ? expiry.at : `+${String(expiry.afterWriteMs)}`];
}

/**
 * @param writtenAt the server's timestamp of the write, from which relative expiries are counted
 * @param isEstimated whether `writtenAt` is an estimate
 * @throws UnreadableRecordError if the text is corrupt or has another format version
 */
export function parseLockRecord(text: string, writtenAt: number, isEstimated = false): LockRecord {
  const { v, token, holders, waiters, released, ...unknownFields } = parseObject(text);
  if (v !== FORMAT_VERSION) throw new UnreadableRecordError(isInteger(v, 1) ? v : undefined);
  check(isInteger(token, 0) && Object.keys(unknownFields).length === 0);

  const parseExpiry = (expiry: unknown): Expiry => {
    if (isInteger(expiry, 0)) return { at: expiry };
    check(typeof expiry === 'string' && /^\+\d{1,15}$/.test(expiry));
    return { at: Math.ceil(writtenAt) + Number(expiry), isEstimated, isFromLastWrite: true };
  };

  const record: LockRecord = {
    lastToken: token,
    holders: toList(holders).map((entry) => {
      const [owner, access, expiry, firstToken, tokenCount] = toList(entry, 5);
      check(owner === null || isDigest(owner, OWNER_DIGEST_LENGTH));
      check(isInteger(firstToken, 1) && isInteger(tokenCount, 1) && tokenCount <= MAX_TURNS);
      check(owner === null || firstToken + tokenCount - 1 <= token);
      return { owner, ...parseAccess(access), expiry: parseExpiry(expiry), firstToken, tokenCount };
    }),
    waiters: toList(waiters).map((entry) => {
      const [owner, access, expiry] = toList(entry, 3);
      check(isDigest(owner, OWNER_DIGEST_LENGTH));
      return { owner, ...parseAccess(access), expiry: parseExpiry(expiry) };
    }),
    released: toList(released).map((digest) => {
      check(isDigest(digest, RELEASED_DIGEST_LENGTH));
      return digest;
    }),
  };
  check(record.holders.length <= 1 || record.holders.every(({ mode }) => mode === 'shared'));
  check(record.released.length <= MAX_RELEASED && Number.isSafeInteger(token + MAX_TURNS));
  return record;
}

function parseObject(text: string): Record<string, unknown> {
  try {
    return Object(JSON.parse(text)) as Record<string, unknown>;
  } catch {
    throw new UnreadableRecordError();
  }
}

function parseAccess(access: unknown): Wish {
  if (access === 'x') return { mode: 'exclusive' };
  if (access === 's') return { mode: 'shared' };
  check(isInteger(access, 1));
  return { mode: 'shared', permits: access };
}

function toList(value: unknown, length?: number): unknown[] {
  check(Array.isArray(value) && (length === undefined || value.length === length));
  return value;
}

function isInteger(value: unknown, min: number): value is number {
  return Number.isSafeInteger(value) && (value as number) >= min;
}

function isDigest(value: unknown, length: number): value is string {
  return typeof value === 'string' && value.length === length && /^[\w-]+$/.test(value);
}

function check(condition: boolean): asserts condition {
  if (!condition) throw new UnreadableRecordError();
}
