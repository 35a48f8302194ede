import type { BackendClient } from '../../backend/backend-client.js';
import { mapConcurrently } from '../../util/map-concurrently.js';
import { getPageKey } from '../record-keys.js';
import { type Entry, getEntryId, type HeartbeatRecord, isHolder, type ReportedHolder } from './heartbeat-record.js';
import { getPageConcurrency, type StoredHeartbeat } from './heartbeat-slots.js';
import { joinParts, parsePage, type StoredItem } from './page-record.js';

/** Returns the heartbeats with the entries of their pages. `omitted` then counts the entries that are still missing. */
export async function addPages(
  client: BackendClient,
  heartbeats: readonly StoredHeartbeat[],
): Promise<StoredHeartbeat[]> {
  const result: StoredHeartbeat[] = [];

  // Merging all heartbeats in one step would block the event loop.
  for (const heartbeat of heartbeats) {
    const pages = await readPages(client, heartbeat);
    result.push(pages.length > 0 ? { ...heartbeat, record: merge(heartbeat.record, pages) } : heartbeat);
  }

  return result;
}

function readPages(client: BackendClient, { slot, record }: StoredHeartbeat): Promise<(StoredItem[] | undefined)[]> {
  const keys = Array.from({ length: record.pages?.count ?? 0 }, (_, index) => getPageKey(slot, index));

  return mapConcurrently(keys, getPageConcurrency(client), async (key) => {
    const { text } = await client.readMark(key);
    return text === undefined ? undefined : parsePage(text, record.locker);
  });
}

function merge(record: HeartbeatRecord, pages: readonly (StoredItem[] | undefined)[]): HeartbeatRecord {
  const items = pages.flatMap((page) => page ?? []);
  const entries = new Map<string, Entry>(joinParts(items).map((entry) => [getEntryId(entry), entry]));
  const inSlot = [...record.holders, ...record.waits];

  // The slot has the commands of version 1.10.0, and is current even if a page could not be written.
  for (const entry of inSlot) {
    const id = getEntryId(entry);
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
