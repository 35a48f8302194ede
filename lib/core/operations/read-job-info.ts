import type { BackendClient } from '../backend/backend-client.js';
import { isLockError } from '../contract/errors.js';
import { JobFactsRepository } from '../recipes/jobs/records/job-facts.repository.js';
import { parseJobRecord } from '../recipes/jobs/records/job-record.js';
import { toJobStatus } from '../recipes/jobs/records/job.status.js';
import type { Inspector, Snapshot } from './inspector.js';
import type { CatalogueEntry } from './job-catalogue.js';
import { createJobState } from './job-state.js';
import { judgeJob } from './judge-job.js';
import type { JobInfo } from './lock-info.js';

/** No heartbeat reports a younger run. Many jobs can start together, so the locks of such runs are not read. */
const YOUNG_RUN_MS = 2_000;

export async function readJobInfo(
  client: BackendClient,
  { key, method }: CatalogueEntry,
  inspector: Inspector,
  heartbeats: Snapshot,
): Promise<JobInfo> {
  const first = await client.readMark(key);

  try {
    const { run } = parseJobRecord(key, first.text);
    const needsLock = run ? first.now - run.since >= YOUNG_RUN_MS : heartbeats.byKey.has(key);
    const lock = needsLock ? await inspector.inspect(key, heartbeats) : undefined;

    // A run records its end before it releases the lock, so a free lock means nothing if the record has changed since.
    const { text, now } = lock ? await client.readMark(key) : first;
    const record = parseJobRecord(key, text);
    const { facts } = await new JobFactsRepository(client, key).read();
    const status = toJobStatus({ record, text, now }, facts);
    const states = judgeJob({ record, facts, now, status, lock: text === first.text ? lock : undefined });
    return { key, method, ...status, states, error: undefined };
  } catch (error) {
    // One invalid record must not hide the other jobs.
    if (!isLockError(error)) throw error;

    const states = [{ ...createJobState('invalid'), reason: error.message }];
    return { key, method, ...toJobStatus({ ...first, record: {} }, {}), states, error: error.message };
  }
}
