/*
 * One mark for all jobs, whose text is a random ID. `pauseJob()` and `resumeJob()` replace it, and so does a loss of data.
 * A process therefore needs one request to find out whether it must read its jobs again, however many it has.
 */

import { randomUUID } from 'node:crypto';
import type { BackendClient } from '../../backend/backend-client.js';
import { JOB_REVISION_KEY } from '../../operations/record-keys.js';

/** Creates the revision if it is missing. */
export async function readJobRevision(client: BackendClient): Promise<string> {
  for (;;) {
    const { text } = await client.readMark(JOB_REVISION_KEY);
    if (text !== undefined) return text;

    const created = randomUUID();
    if (await client.replaceMark(JOB_REVISION_KEY, undefined, created)) return created;
  }
}

/** A conflict needs no retry, because the revision has then changed too. */
export async function changeJobRevision(client: BackendClient): Promise<void> {
  const { text } = await client.readMark(JOB_REVISION_KEY);
  await client.replaceMark(JOB_REVISION_KEY, text, randomUUID());
}
