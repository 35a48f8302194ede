import type { Show } from '../harness/show.js';
import { readOptions } from './options.js';
import { json, table, verdict } from './report.js';
import { isDoneOnce } from './result.js';

export function jobsShow(argv: readonly string[]): Show {
  const options = readOptions(argv);
  return {
    lock: options.lock,
    async run() {
      // Only now: ConfigModule reads the environment while its module is being loaded.
      const { scheduledJobs } = await import('./scheduled-jobs.js');
      const results = await scheduledJobs(options);
      return {
        text: options.json ? json(results) : `${table(results)}\n\n${verdict(results)}`,
        isKept: isDoneOnce(results.once),
      };
    },
  };
}
