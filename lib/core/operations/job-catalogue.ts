/*
 * The keys of all scheduled jobs, so that `jobs()` can list a job that no running process schedules. The catalogue is a
 * sequence of pages. Each page is a mark (a small compare-and-set record in the backend) that never expires. A reader
 * stops at the first missing page. A job is added to the first page that has room, and a page is never deleted.
 */

import { isObject } from '../util/is-object.js';
import type { BackendClient } from '../backend/backend-client.js';
import { LockBackendError } from '../contract/errors.js';
import { getCatalogueKey } from './record-keys.js';
import { getMaxRecordLength } from '../contract/marks.js';
import { parseVersionedJson, toAsciiJson } from '../util/record-text.js';

const MAX_PAGES = 256;

export interface CatalogueEntry {
  /** The full key. */
  readonly key: string;
  readonly method?: string | undefined;
}

interface Page {
  readonly text: string | undefined;
  readonly jobs: readonly CatalogueEntry[];
}

export class JobCatalogue {
  constructor(private readonly client: BackendClient) {}

  /** Concurrent additions can put a job on two pages, so the result may contain duplicates. */
  async read(): Promise<CatalogueEntry[]> {
    return (await this.#readPages()).flatMap(({ jobs }) => jobs);
  }

  /**
   * Adds the entries that are missing. It writes nothing if there are none.
   *
   * @param getEntries is called after each read, so that a job that was stopped and forgotten meanwhile is not added
   */
  async add(getEntries: () => readonly CatalogueEntry[]): Promise<void> {
    // A conflict means that another process has changed the page, usually by adding the same jobs.
    for (;;) {
      const pages = await this.#readPages();
      const known = new Set(pages.flatMap(({ jobs }) => jobs.map(({ key }) => key)));
      const missing = getEntries().filter(({ key }) => !known.has(key));
      if (missing.length === 0) return;
      await this.#addToFirstPageWithRoom(pages, missing);
    }
  }

  /** @returns whether the catalogue contained the job */
  async remove(key: string): Promise<boolean> {
    for (let wasFound = false; ; wasFound = true) {
      const pages = await this.#readPages();
      const index = pages.findIndex(({ jobs }) => jobs.some((job) => job.key === key));
      const page = pages[index];
      if (!page) return wasFound;
      await this.client.replaceMark(
        getCatalogueKey(index),
        page.text,
        serialize(page.jobs.filter((job) => job.key !== key)),
      );
    }
  }

  async #addToFirstPageWithRoom(pages: readonly Page[], missing: readonly CatalogueEntry[]): Promise<void> {
    const maxLength = getMaxRecordLength(this.client.backend);

    for (const [index, { text, jobs }] of [...pages, { text: undefined, jobs: [] }].slice(0, MAX_PAGES).entries()) {
      let room = maxLength - serialize(jobs).length;
      const added = missing.filter((entry) => {
        const length = toAsciiJson(entry).length + 1;
        if (length > room) return false;
        room -= length;
        return true;
      });
      if (added.length === 0) continue;
      await this.client.replaceMark(getCatalogueKey(index), text, serialize([...jobs, ...added]));
      return;
    }

    throw new LockBackendError('The job catalogue has no room for the job. Remove old jobs with forgetJob().', {
      outcome: 'not-applied',
    });
  }

  async #readPages(): Promise<Page[]> {
    const pages: Page[] = [];

    while (pages.length < MAX_PAGES) {
      const key = getCatalogueKey(pages.length);
      const { text } = await this.client.readMark(key);
      if (text === undefined) break;
      const jobs = parseVersionedJson(text)?.['jobs'];

      if (!Array.isArray(jobs) || !jobs.every(isEntry)) {
        const message = `The mark "${key}" is invalid, or comes from a newer release. Upgrade, or delete it from the backend.`;
        throw new LockBackendError(message, { outcome: 'not-applied' });
      }

      pages.push({ text, jobs });
    }

    return pages;
  }
}

function serialize(jobs: readonly CatalogueEntry[]): string {
  return toAsciiJson({ v: 1, jobs });
}

function isEntry(value: unknown): value is CatalogueEntry {
  return isObject(value) && typeof value['key'] === 'string' && typeof (value['method'] ?? '') === 'string';
}
