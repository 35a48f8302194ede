/*
 * Distributes the entries (holders and waits) of a large heartbeat over its pages, which are records of limited length.
 * An entry stays on its page for as long as it fits there. A change therefore rewrites one page, and a reader finds the
 * entry although it reads the pages at different times.
 */

import { getEntryId, type Activity, type Entry } from './heartbeat-record.js';
import { MAX_PAGE_OVERHEAD, type PageItem, toPageItems } from './page-record.js';

/** The part of a page that new entries leave free, so that the others can grow. */
const GROWTH_RESERVE = 1 / 8;
/** Times depend on an estimate of the backend's clock, which a slow reply shifts. That must not rewrite every page. */
const TIME_TOLERANCE_MS = 2_000;

/** The items of one page, by their IDs. A page that changes is replaced with a new object. */
export type PageContent = ReadonlyMap<string, PageItem>;

interface EncodedEntry {
  readonly entry: Entry;
  readonly items: readonly PageItem[];
}

export class PageLayout {
  #entries = new Map<string, EncodedEntry>();
  #pages: readonly PageContent[] = [];

  /** Returns the pages for the current activity. */
  update({ holders, waits }: Activity, maxLength: number): readonly PageContent[] {
    const entries = [...holders, ...waits];
    if (entries.length === this.#entries.size && entries.every((entry) => this.#findSame(entry))) return this.#pages;

    const capacity = maxLength - MAX_PAGE_OVERHEAD;
    const unplaced = this.#encode(entries, capacity);
    const pages = this.#pages.map((page) => keepItems(page, unplaced, capacity));

    for (let index = 0; unplaced.size > 0; index++) {
      pages[index] = addItems(pages[index] ?? new Map(), unplaced, capacity * (1 - GROWTH_RESERVE));
    }

    this.#pages = pages.slice(0, pages.findLastIndex((page) => page.size > 0) + 1);
    return this.#pages;
  }

  /** Returns all items. An entry that has not changed keeps its item objects. */
  #encode(current: readonly Entry[], capacity: number): Map<string, PageItem> {
    const entries = new Map<string, EncodedEntry>();
    const items = new Map<string, PageItem>();

    for (const entry of current) {
      const encoded = this.#findSame(entry) ?? { entry, items: toPageItems(entry, capacity) };
      entries.set(getEntryId(entry), encoded);
      for (const item of encoded.items) items.set(item.id, item);
    }

    this.#entries = entries;
    return items;
  }

  #findSame(entry: Entry): EncodedEntry | undefined {
    const known = this.#entries.get(getEntryId(entry));
    return known && isSame(known.entry, entry) ? known : undefined;
  }
}

/** Updates the items that stay on the page, and takes them out of `unplaced`. */
function keepItems(page: PageContent, unplaced: Map<string, PageItem>, capacity: number): PageContent {
  const kept = new Map<string, PageItem>();
  let room = capacity - getLength(page);
  let hasChanged = false;

  for (const [id, before] of page) {
    const item = unplaced.get(id);
    hasChanged ||= item !== before;
    room += before.length;
    if (!item || item.length > room) continue;

    room -= item.length;
    kept.set(id, item);
    unplaced.delete(id);
  }

  return hasChanged ? kept : page;
}

/** Moves items from `unplaced` to the page until it is full. An empty page takes at least one. */
function addItems(page: PageContent, unplaced: Map<string, PageItem>, capacity: number): PageContent {
  const added: [string, PageItem][] = [];
  let length = getLength(page);

  for (const [id, item] of unplaced) {
    if (length > 0 && length + item.length > capacity) break;
    length += item.length;
    added.push([id, item]);
    unplaced.delete(id);
  }

  return added.length > 0 ? new Map([...page, ...added]) : page;
}

function getLength(page: PageContent): number {
  let length = 0;
  for (const item of page.values()) length += item.length;
  return length;
}

/** Compares without serialising, because this runs for every lock at every heartbeat. Both entries have the same fields. */
function isSame(before: Entry, after: Entry): boolean {
  for (const name in after) {
    const was: unknown = before[name as keyof Entry];
    const is: unknown = after[name as keyof Entry];
    if (was !== is && !isEquivalent(name, was, is)) return false;
  }

  return true;
}

function isEquivalent(name: string, was: unknown, is: unknown): boolean {
  if (name === 'since' || name === 'endsAt') return Math.abs(Number(was) - Number(is)) <= TIME_TOLERANCE_MS;
  if (!Array.isArray(was) || !Array.isArray(is)) return false;
  return was.length === is.length && was.every((value, index) => value === is[index]);
}
