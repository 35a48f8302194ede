/*
 * The "revision" is one mark for all jobs, which `JobKeeper` polls to learn of pauses and resumptions. Its text is a
 * random ID, followed by a short hash of the key of each job that has been paused or resumed since. A process therefore
 * needs one request to find out which jobs it must read again, however many it has.
 *
 * Any change other than an appended hash makes the processes read all their jobs. That happens after a loss of data,
 * and when a new ID replaces the text, because the text is full or two writes have conflicted.
 */

import { randomUUID } from 'node:crypto';
import type { BackendClient } from '../../../backend/backend-client.js';
import { MAX_MARK_LENGTH } from '../../../contract/marks.js';
import { JOB_REVISION_KEY } from '../../../operations/record-keys.js';
import { hash } from '../../../util/hash.js';

/** A collision only costs a read. */
const HASH_LENGTH = 6;

/** Creates the revision if it is missing. */
export async function readJobRevision(client: BackendClient): Promise<string> {
  for (;;) {
    const { text } = await client.readMark(JOB_REVISION_KEY);
    if (text !== undefined) return text;

    const created = randomUUID();
    if (await client.replaceMark(JOB_REVISION_KEY, undefined, created)) return created;
  }
}

/** Makes all processes read the job again. Concurrent calls end after one new ID, instead of taking turns. */
export async function changeJobRevision(client: BackendClient, key: string): Promise<void> {
  const first = await readJobRevision(client);
  const extended = `${first} ${hashKey(key)}`;
  if (extended.length <= MAX_MARK_LENGTH && (await client.replaceMark(JOB_REVISION_KEY, first, extended))) return;

  for (;;) {
    const current = await readJobRevision(client);
    if (getId(current) !== getId(first)) return;
    if (await client.replaceMark(JOB_REVISION_KEY, current, randomUUID())) return;
  }
}

/** Returns those of `keys` that have changed between two revisions, or `undefined` if any job may have changed. */
export function findChangedJobs(
  previous: string | undefined,
  current: string,
  keys: Iterable<string>,
): string[] | undefined {
  if (previous === current) return [];
  if (previous === undefined || !current.startsWith(previous)) return undefined;

  const hashes = new Set(current.slice(previous.length).split(' '));
  return [...keys].filter((key) => hashes.has(hashKey(key)));
}

function getId(revision: string): string | undefined {
  return revision.split(' ', 1)[0];
}

function hashKey(key: string): string {
  return hash(key).slice(0, HASH_LENGTH);
}
