import { outcomeOf } from '../harness/report.js';
import type { Show } from '../harness/show.js';
import { readOptions } from './options.js';
import { TRANSFER_REPORT } from './report.js';

export function transferShow(argv: readonly string[]): Show {
  const options = readOptions(argv);
  const { lock, database } = options;
  return {
    lock,
    database,
    async run() {
      // Only now: ConfigModule reads the environment while its module is being loaded.
      const { transfers } = await import('./transfers.js');
      return outcomeOf(await transfers(options), TRANSFER_REPORT, options.json);
    },
  };
}
