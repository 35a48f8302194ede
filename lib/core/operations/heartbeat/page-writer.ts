/*
 * If a Locker has more locks and waits than its slot (the record of its heartbeat) can list, it stores all of them on
 * pages, and the slot only has a copy of the oldest. Pages are further compare-and-set records, which only the owner of
 * the slot writes.
 *
 * A heartbeat writes the pages that have changed, and renews at most one other page. Unchanged locks therefore cost at
 * most one more request a second, however many there are. Pages that are no longer needed are left to expire, because a
 * reader may still be on its way to them.
 */

import type { BackendClient } from '../../backend/backend-client.js';
import { getMaxRecordLength } from '../../contract/marks.js';
import type { Clock } from '../../time/clock.js';
import { mapConcurrently } from '../../util/map-concurrently.js';
import { shareNextRun } from '../../util/share-next-run.js';
import { getPageKey } from '../record-keys.js';
import { getRecordTtlMs, HEARTBEAT_INTERVAL_MS, type HeartbeatRecord, type PageSummary } from './heartbeat-record.js';
import { getPageConcurrency, type HeartbeatSlots } from './heartbeat-slots.js';
import { type PageContent, PageLayout } from './page-layout.js';
import { serializePage } from './page-record.js';

/** An unchanged page is not renewed before this age. */
const MIN_RENEWAL_AGE_MS = 30_000;
/** No write starts later than this, so that a slow backend does not make the process look silent. */
const WRITE_BUDGET_MS = HEARTBEAT_INTERVAL_MS / 2;

interface StoredPage {
  readonly content: PageContent;
  readonly text: string;
  readonly writtenAt: number;
}

/** What the writes of one update have in common. */
interface Batch {
  readonly slot: number;
  readonly record: HeartbeatRecord;
  readonly keepMs: number;
  readonly ownsSlot: () => Promise<boolean>;
}

export interface PageUpdate {
  readonly summary: PageSummary;
  /** The first failure. The next update writes that page again. */
  readonly error?: unknown;
}

export class PageWriter {
  #layout = new PageLayout();
  #stored: (StoredPage | undefined)[] = [];

  constructor(
    private readonly client: BackendClient,
    private readonly clock: Clock,
    private readonly slots: HeartbeatSlots,
  ) {}

  /** Stores all entries of the record. Calls must not overlap. */
  async update(slot: number, record: HeartbeatRecord): Promise<PageUpdate> {
    const pages = this.#layout.update(record, getMaxRecordLength(this.client.backend));
    this.#stored.length = pages.length;

    const keepMs = getRecordTtlMs(record);
    // A page is renewed after all older pages, one for each heartbeat. A slow backend can skip every other heartbeat.
    const pageKeepMs = keepMs + MIN_RENEWAL_AGE_MS + 2 * pages.length * HEARTBEAT_INTERVAL_MS;
    const ownsSlot = shareNextRun(async () => (await this.slots.read(slot)).heartbeat?.record.locker === record.locker);
    const batch: Batch = { slot, record, keepMs: pageKeepMs, ownsSlot };
    const deadline = this.clock.mono() + WRITE_BUDGET_MS;
    let error: unknown;

    await mapConcurrently(this.#selectDue(pages), getPageConcurrency(this.client), async ([index, content]) => {
      if (error !== undefined || this.clock.mono() > deadline) return;
      await this.#write(batch, index, content).catch((failure: unknown) => void (error ??= failure));
    });

    return { summary: { count: pages.length, keepMs, unwritten: this.#countUnwritten(pages) }, error };
  }

  /** Forgets the pages, because they are no longer needed, or the backend may have lost them. */
  reset(): void {
    this.#layout = new PageLayout();
    this.#stored = [];
  }

  /** Returns the changed pages and the page to renew. The oldest come first, so that none is postponed forever. */
  #selectDue(pages: readonly PageContent[]): [number, PageContent][] {
    const now = this.clock.mono();
    const getAge = (index: number): number => now - (this.#stored[index]?.writtenAt ?? -Number.MAX_SAFE_INTEGER);
    return [...pages.entries()]
      .sort(([a], [b]) => getAge(b) - getAge(a))
      .filter(
        ([index, content], rank) =>
          content !== this.#stored[index]?.content || (rank === 0 && getAge(index) >= MIN_RENEWAL_AGE_MS),
      );
  }

  async #write(batch: Batch, index: number, content: PageContent): Promise<void> {
    const { slot, record, keepMs } = batch;
    const key = getPageKey(slot, index);
    const text = serializePage(content.values(), record.locker, record.sequence);
    const writtenAt = this.clock.mono();
    const expected = this.#stored[index]?.text;
    // A write that fails may still have been applied.
    this.#stored[index] = undefined;

    const isWritten =
      (await this.client.replaceMark(key, expected, text, keepMs)) || (await this.#overwrite(batch, key, text));
    if (isWritten) this.#stored[index] = { content, text, writtenAt };
  }

  /**
   * Replaces a page that has an unexpected text, for example from an earlier owner of the slot. It reads the slot after
   * the page, so that it never overwrites the page of a Locker that has taken the slot since.
   */
  async #overwrite({ keepMs, ownsSlot }: Batch, key: string, text: string): Promise<boolean> {
    const stored = await this.client.readMark(key);
    return (await ownsSlot()) && (await this.client.replaceMark(key, stored.text, text, keepMs));
  }

  #countUnwritten(pages: readonly PageContent[]): number {
    let count = 0;

    for (const [index, content] of pages.entries()) {
      const stored = this.#stored[index]?.content;
      if (stored !== content) count += [...content.keys()].filter((id) => !stored?.has(id)).length;
    }

    return count;
  }
}
