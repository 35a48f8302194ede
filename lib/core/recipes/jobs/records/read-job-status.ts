import type { LockerContext } from '../../../lease/context.js';
import { JobFactsRepository } from './job-facts.repository.js';
import { JobRecordRepository } from './job-record.repository.js';
import { type JobStatus, toJobStatus } from './job.status.js';

/** @param key the job's full key */
export async function readJobStatus(context: LockerContext, key: string): Promise<JobStatus> {
  const [snapshot, { facts }] = await Promise.all([
    new JobRecordRepository(context, key).read(),
    new JobFactsRepository(context.client, key).read(),
  ]);
  return toJobStatus(snapshot, facts);
}
