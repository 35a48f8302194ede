/*
 * The keys of the marks (small compare-and-set records in the backend) that store heartbeats and the list of jobs. Each
 * process writes its heartbeat to a numbered slot, and continues on pages if the slot is too small. The keys have no
 * namespace, so that one listing can follow a blocking chain across namespaces. docs/internals/storage-formats.md
 * specifies the records.
 */

const PREFIX = 'nestjs-locked#';

/** Stores how many heartbeat slots are in use, so that a reader needs no scan. */
export const SLOT_COUNT_KEY = `${PREFIX}heartbeats`;

/** Exists for a few seconds after a process has begun to read many slots for a log line. */
export const LOOKUP_KEY = `${PREFIX}lookup`;

/** Like {@link LOOKUP_KEY}, for many pages. */
export const PAGE_LOOKUP_KEY = `${PREFIX}lookup.pages`;

/** Changes whenever a job is paused or resumed. */
export const JOB_REVISION_KEY = `${PREFIX}jobs.revision`;

export function getSlotKey(slot: number): string {
  return `${PREFIX}heartbeat.${String(slot)}`;
}

/** ZooKeeper never deletes a mark, so the name belongs to the slot, and its later owners reuse it. */
export function getPageKey(slot: number, page: number): string {
  return `${PREFIX}page.${String(slot)}.${String(page)}`;
}

export function getCatalogueKey(page: number): string {
  return `${PREFIX}jobs.${String(page)}`;
}

/** Whether the library itself uses this key. */
export function isReservedKey(key: string): boolean {
  return key.startsWith(PREFIX);
}
