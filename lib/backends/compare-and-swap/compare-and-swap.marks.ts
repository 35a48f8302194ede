/*
 * A mark is a short text that is changed by compare-and-set, such as a job record or a heartbeat. Each mark has a
 * record of its own: `<format version>:<time to live in ms, or nothing>:<text>`. The time to live counts from the write
 * of the record. The store deletes the record later than that, so readers check the expiry themselves.
 *
 * The functions `planRead` and `planReplace` decide without I/O. RecordStore first calls them with the record that it has
 * cached and an estimate of the server's clock, and again whenever that turns out to be outdated.
 */

import { LockOptionsError } from '../../core/contract/errors.js';
import type { MarkStore, ReadMark } from '../../core/contract/marks.js';
import { UnreadableRecordError } from './record.error.js';
import { MAX_AGE_MS, type Plan, type Snapshot } from './record.store.js';
import type { Session } from './session.js';

const FORMAT_VERSION = 1;
const MAX_LENGTH = 16_000;
/** The longest prefix before the text. */
const MAX_HEADER_LENGTH = 20;
/** A longer time to live, over 30,000 years, is stored as unlimited. */
const MAX_KEEP_MS = 1e15 - 1;

const PRINTABLE_ASCII = /^[ -~]*$/;
const VERSION_PATTERN = /^([1-9]\d{0,8}):/;
const RECORD_PATTERN = /^\d+:(\d{0,15}):([ -~]*)$/;

/** Returned instead of a plan, to be called again with the record and the clock read from the store. */
const NEEDS_READ = undefined;

type Write = NonNullable<Plan<boolean>['write']>;

/** The marks of a compare-and-swap backend. */
export class CompareAndSwapMarks implements MarkStore {
  readonly maxLength: number;

  constructor(
    private readonly getSession: () => Session,
    maxTextLength: number,
  ) {
    this.maxLength = Math.min(MAX_LENGTH, maxTextLength - MAX_HEADER_LENGTH);
  }

  async read(key: string): Promise<ReadMark> {
    return this.getSession().updateMark(key, planRead);
  }

  async replace(key: string, expected: string | undefined, text: string, keepMs = Infinity): Promise<boolean> {
    if (text.length > this.maxLength || !PRINTABLE_ASCII.test(text)) {
      const message = `of a mark must be printable ASCII of at most ${String(this.maxLength)} characters, got ${String(text.length)} characters.`;
      throw new LockOptionsError('text', message, { key });
    }

    return this.getSession().updateMark(key, (snapshot) => planReplace(snapshot, expected, text, keepMs));
  }
}

function planRead(snapshot: Snapshot): Plan<ReadMark> | undefined {
  if (!snapshot.isRead) return NEEDS_READ;
  return { value: { text: decodeMark(snapshot).text, now: snapshot.now } };
}

function planReplace(
  snapshot: Snapshot,
  expected: string | undefined,
  text: string,
  keepMs: number,
): Plan<boolean> | undefined {
  const current = decodeMark(snapshot);
  // An estimate of the clock must not expire a mark.
  if (current.isExpired && !snapshot.isRead) return NEEDS_READ;
  if (current.text === expected) return { value: true, write: encodeMark(text, keepMs) };
  // A retry after a lost reply finds its own text, and succeeds too.
  return { value: current.text === text };
}

function encodeMark(text: string, keepMs: number): Write {
  const expires = keepMs <= MAX_KEEP_MS;
  if (!expires) return { text: `${String(FORMAT_VERSION)}::${text}`, ttlMs: Infinity };
  const wholeMs = Math.max(0, Math.ceil(keepMs));
  // The record outlives the mark, so that a duplicate of the swap that created it cannot create it again.
  return { text: `${String(FORMAT_VERSION)}:${String(wholeMs)}:${text}`, ttlMs: wholeMs + MAX_AGE_MS };
}

/**
 * @returns no `text` if the mark is missing or has expired
 * @throws UnreadableRecordError if the record is corrupt or has another format version
 */
function decodeMark({ record, now }: Snapshot): { readonly text?: string; readonly isExpired: boolean } {
  if (!record) return { isExpired: false };
  const [, version] = VERSION_PATTERN.exec(record.text) ?? [];
  if (version === undefined) throw new UnreadableRecordError();
  if (Number(version) !== FORMAT_VERSION) throw new UnreadableRecordError(Number(version));
  const [, keepMs, text] = RECORD_PATTERN.exec(record.text) ?? [];
  if (text === undefined) throw new UnreadableRecordError();
  const expiresAt = keepMs === '' ? Infinity : record.writtenAt + Number(keepMs);
  return expiresAt <= now ? { isExpired: true } : { text, isExpired: false };
}
