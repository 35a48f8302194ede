import { LockOptionsError } from '../../core/contract/errors.js';
import type { MarkStore, ReadMark } from '../../core/contract/marks.js';
import { UnreadableRecordError } from './record.error.js';
import { MAX_AGE_MS, type Snapshot } from './record.store.js';
import type { Session } from './session.js';

const FORMAT_VERSION = 1;
const MAX_LENGTH = 16_000;
const MAX_HEADER_LENGTH = 20;
/** A longer time to live, over 30,000 years, is stored as unlimited. */
const MAX_KEEP_MS = 1e15 - 1;

/** Stores each mark in a record of its own, as `<format version>:<time to live in ms, or nothing>:<text>`. */
export class CompareAndSwapMarks implements MarkStore {
  readonly maxLength: number;

  constructor(
    private readonly getSession: () => Session,
    maxTextLength: number,
  ) {
    this.maxLength = Math.min(MAX_LENGTH, maxTextLength - MAX_HEADER_LENGTH);
  }

  async read(key: string): Promise<ReadMark> {
    return this.getSession().updateMark(key, (snapshot) => {
      if (!snapshot.isRead) return undefined;
      const mark = parseMark(snapshot);
      return { value: { text: mark?.isExpired ? undefined : mark?.text, now: snapshot.now } };
    });
  }

  async replace(key: string, expected: string | undefined, text: string, keepMs = Infinity): Promise<boolean> {
    if (text.length > this.maxLength || !/^[ -~]*$/.test(text)) {
      const message = `of a mark must be printable ASCII of at most ${String(this.maxLength)} characters, got ${String(text.length)} characters.`;
      throw new LockOptionsError('text', message, { key });
    }
    const storedKeepMs = keepMs <= MAX_KEEP_MS ? String(Math.max(0, Math.ceil(keepMs))) : '';
    // The record outlives the mark, so that a duplicate of the swap that created it cannot create it again.
    const ttlMs = storedKeepMs === '' ? Infinity : Number(storedKeepMs) + MAX_AGE_MS;
    const write = { text: `${String(FORMAT_VERSION)}:${storedKeepMs}:${text}`, ttlMs };
    return this.getSession().updateMark(key, (snapshot) => {
      const mark = parseMark(snapshot);
      if (mark?.isExpired && !snapshot.isRead) return undefined;
      const current = mark?.isExpired ? undefined : mark?.text;
      return current === expected ? { value: true, write } : { value: current === text };
    });
  }
}

/** @throws UnreadableRecordError if the record is corrupt or has another format version */
function parseMark({ record, now }: Snapshot): { readonly text: string; readonly isExpired: boolean } | undefined {
  if (!record) return undefined;
  const version = Number(/^([1-9]\d{0,8}):/.exec(record.text)?.[1]);
  if (version !== FORMAT_VERSION) throw new UnreadableRecordError(Number.isNaN(version) ? undefined : version);
  const [, keepMs, text] = /^\d+:(\d{0,15}):([ -~]*)$/.exec(record.text) ?? [];
  if (text === undefined) throw new UnreadableRecordError();
  return { text, isExpired: keepMs !== '' && record.writtenAt + Number(keepMs) <= now };
}
