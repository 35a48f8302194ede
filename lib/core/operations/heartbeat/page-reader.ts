/*
 * Reads the pages of another process's heartbeat. The heartbeat is stored in one record, its slot. If its entries (the
 * holders and waits) do not fit there, all of them are stored in further records, the pages. See `page-writer.ts`.
 */

import type { BackendClient } from '../../backend/backend-client.js';
import { mapConcurrently } from '../../util/map-concurrently.js';
import { getPageKey } from '../record-keys.js';
import { type Entry, getEntryId, type HeartbeatRecord, isHolder, type ReportedHolder } from './heartbeat-record.js';
import { getPageConcurrency, type StoredHeartbeat } from './heartbeat-slots.js';
import { joinParts, parsePage, type StoredItem } from './page-record.js';

/** Returns the heartbeat with the entries of its pages. `omitted` then counts the entries that are still missing. */
export async function addPages(client: BackendClient, heartbeat: StoredHeartbeat): Promise<StoredHeartbeat> {
  const { slot, record } = heartbeat;
  if (!record.pages) return heartbeat;

  const keys = Array.from({ length: record.pages.count }, (_, index) => getPageKey(slot, index));
  const pages = await mapConcurrently(keys, getPageConcurrency(client), async (key) => {
    const { text } = await client.readMark(key);
    return text === undefined ? undefined : parsePage(text, record.locker);
  });
  return { ...heartbeat, record: merge(record, pages) };
}

function merge(record: HeartbeatRecord, pages: readonly (StoredItem[] | undefined)[]): HeartbeatRecord {
  const items = pages.flatMap((page) => page ?? []);
  const entries = new Map<string, Entry>(joinParts(items).map((entry) => [getEntryId(entry), entry]));
  const inSlot = [...record.holders, ...record.waits];

  // The slot is current even if a page could not be written, and its entries can have commands.
  for (const entry of inSlot) {
    const id = getEntryId(entry);
    // A full slot lists a revoked holder without the reason (see `fitRecord`), which the page still has.
    const hasLostReason = isHolder(entry) && entry.revoke === '' && entries.has(id);
    if (!hasLostReason) entries.set(id, entry);
  }

  for (const { id, reason } of record.commands ?? []) {
    const holder = entries.get(id) as ReportedHolder | undefined;
    if (holder) entries.set(id, { ...holder, revoke: holder.revoke ?? reason });
  }

  // Pages can be newer than the slot, so a difference in the total alone does not mean that entries are missing.
  const lost = pages.includes(undefined) ? inSlot.length + record.omitted - entries.size : 0;
  const all = [...entries.values()];
  return {
    ...record,
    holders: all.filter(isHolder),
    waits: all.filter((entry) => !isHolder(entry)),
    omitted: Math.min(record.omitted, Math.max(lost, record.pages?.unwritten ?? 0)),
  };
}
