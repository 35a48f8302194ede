import type { BackendClient } from '../../backend/backend-client.js';
import { mapConcurrently } from '../../util/map-concurrently.js';
import { getPageKey } from '../record-keys.js';
import { type Entry, getEntryId, type HeartbeatRecord, isHolder, type ReportedHolder } from './heartbeat-record.js';
import { READ_CONCURRENCY, type StoredHeartbeat } from './heartbeat-slots.js';
import { joinParts, parsePage, type StoredItem } from './page-record.js';

/** Returns the heartbeats with the entries of their pages. `omitted` then counts the entries that are still missing. */
export async function addPages(
  client: BackendClient,
  heartbeats: readonly StoredHeartbeat[],
): Promise<StoredHeartbeat[]> {
  const keys = heartbeats.flatMap(({ record }) => getPageKeys(record));
  const pages = new Map<string, StoredItem[] | undefined>();

  await mapConcurrently(keys, READ_CONCURRENCY, async (key) => {
    const { text } = await client.readMark(key);
    pages.set(key, text === undefined ? undefined : parsePage(text));
  });

  return heartbeats.map((heartbeat) => {
    const own = getPageKeys(heartbeat.record).map((key) => pages.get(key));
    return own.length > 0 ? { ...heartbeat, record: merge(heartbeat.record, own) } : heartbeat;
  });
}

function getPageKeys({ locker, pages }: HeartbeatRecord): string[] {
  return Array.from({ length: pages?.count ?? 0 }, (_, index) => getPageKey(locker, index));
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
