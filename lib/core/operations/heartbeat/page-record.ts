/*
 * The text of a page: one of the extra records that store the entries (holders and waits) of a large heartbeat. An
 * entry that is longer than a page, such as one with long keys on a backend with short marks, is cut into parts. The
 * parts carry a digest of the entry, so that parts of two versions are never joined.
 */

import { createHash } from 'node:crypto';
import { ignoreErrors } from '../../util/ignore-errors.js';
import { parseVersionedJson, toAsciiJson } from '../../util/record-text.js';
import { type Fields, hasFields, isCount, isText, listOf } from '../../util/field-checks.js';
import { type Entry, getEntryId, isEntry } from './heartbeat-record.js';

/** The length of a page without its items. */
export const MAX_PAGE_OVERHEAD = 96;
/** The length of a part without its text. */
const MAX_PART_OVERHEAD = 64;

/** An entry or a part, as it is stored. */
export interface PageItem {
  readonly id: string;
  readonly text: string;
  /** Includes the separator. */
  readonly length: number;
}

interface Part {
  /** The digest of the whole entry's text. */
  readonly of: string;
  readonly index: number;
  readonly text: string;
}

export type StoredItem = Entry | Part;

const PART_FIELDS: Fields<Part> = { of: isText, index: isCount, text: isText };

/** Returns items that are each at most `capacity` long. */
export function toPageItems(entry: Entry, capacity: number): PageItem[] {
  const whole = createItem(getEntryId(entry), entry);
  if (whole.length <= capacity) return [whole];

  const of = getDigest(whole.text);
  // Escaping can double the length.
  const size = Math.floor((capacity - MAX_PART_OVERHEAD) / 2);
  return Array.from({ length: Math.ceil(whole.text.length / size) }, (_, index) => {
    const part: Part = { of, index, text: whole.text.slice(index * size, (index + 1) * size) };
    return createItem(`${whole.id}\n${String(index)}`, part);
  });
}

/** @param sequence makes the text unique, because a backend treats an equal text as a retry */
export function serializePage(items: Iterable<PageItem>, locker: string, sequence: number): string {
  const list = Array.from(items, ({ text }) => text).join(',');
  return `{"v":1,"locker":"${locker}","sequence":${String(sequence)},"items":[${list}]}`;
}

/** Returns `undefined` if the text is invalid, has another format version, or was written by another Locker. */
export function parsePage(text: string, locker: string): StoredItem[] | undefined {
  const page = parseVersionedJson(text);
  if (page?.['locker'] !== locker) return undefined;

  const { items } = page;
  return listOf((item) => isEntry(item) || hasFields(item, PART_FIELDS))(items) ? (items as StoredItem[]) : undefined;
}

/** Returns the entries in the items of all pages. An entry with a missing part is left out. */
export function joinParts(items: readonly StoredItem[]): Entry[] {
  const entries: Entry[] = [];
  const texts = new Map<string, string[]>();

  for (const item of items) {
    if (isEntry(item)) {
      entries.push(item);
      continue;
    }

    const { of, index, text } = item;
    const parts = texts.get(of) ?? [];
    parts[index] = text;
    texts.set(of, parts);
  }

  for (const [of, parts] of texts) {
    const text = parts.join('');
    const entry = getDigest(text) === of ? ignoreErrors((): unknown => JSON.parse(text)) : undefined;
    if (isEntry(entry)) entries.push(entry);
  }

  return entries;
}

function createItem(id: string, value: StoredItem): PageItem {
  const text = toAsciiJson(value);
  return { id, text, length: text.length + 1 };
}

function getDigest(text: string): string {
  return createHash('sha256').update(text).digest('base64url').slice(0, 16);
}
