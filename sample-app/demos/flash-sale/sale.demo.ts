import type { Show } from '../harness/show.js';
import { readOptions } from './options.js';
import { brokenPromises, json, table, verdict } from './report.js';

export function saleShow(argv: readonly string[], usage: string): Show {
  const options = readOptions(argv, usage);
  const { lock, database } = options;
  return {
    lock,
    database,
    async run() {
      // Only now: ConfigModule reads the environment while its module is being loaded.
      const { flashSale } = await import('./flash-sale.js');
      const runs = await flashSale(options);
      // Of two runs the first shows what happens without the lock; the last one is judged.
      const judged = runs.at(-1);
      return {
        text: options.json ? json(runs, options) : `${table(runs, options)}\n\n${verdict(runs, options)}`,
        isKept: judged !== undefined && brokenPromises(judged, options).length === 0,
      };
    },
  };
}
