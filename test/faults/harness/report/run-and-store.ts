import { getRunSettings, type Run, runFault, type RunOptions } from '../harness.js';
import { toAbortedCell, toCell } from './cell.js';
import { ResultStore } from './result-store.js';
import type { Source } from './source.js';

/**
 * Runs one cell with each of the options, which differ only in their seed. The cell is stored whether it passes, fails
 * or ends with an error.
 *
 * @param source without it, nothing is stored
 */
export async function runAndStore(
  optionsBySeed: readonly RunOptions[],
  source: Source | undefined,
  run = runFault,
  store = new ResultStore(),
): Promise<Run[]> {
  const runs: Run[] = [];
  for (const options of optionsBySeed) {
    try {
      runs.push(await run(options));
    } catch (error) {
      if (source) store.saveCell(toAbortedCell(getRunSettings(options), source));
      throw error;
    }
  }
  if (source) store.saveCell(toCell(runs, source));
  return runs;
}
