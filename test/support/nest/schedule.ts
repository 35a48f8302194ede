import type { CronJob } from 'cron';
import { getCallbacks } from '../../../lib/nest/schedule/cron-job.js';
import { IS_NESTJS_10 } from '../nestjs-version.js';

/** Runs a job with `waitForCompletion` to its end. The `cron` of `@nestjs/schedule` 4 does not have that option. */
export async function fireTick(cronJob: CronJob): Promise<void> {
  await (IS_NESTJS_10 ? getCallbacks(cronJob).run() : cronJob.fireOnTick());
}
