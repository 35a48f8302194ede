import { systemClock } from '../../../core/util/clock.js';
import { LEFT_AGAIN_MS, LONGEST_PLACE_WORD_MS } from '../table/lock-row.js';
import type { Operate, Standing, Word } from '../table/lock-table.js';
import type { Waiting } from '../waiting/until-free.js';
import { closedMs, givesWayMs, Sharers } from './sharers.js';

/** So long the first word of who waits for a place lasts. A word outlives its waiter, and slows the others down until it ends. */
const SHORTEST_WORD_MS = 250;

/** For who shares the key with others, so that no more than `permits` hold it. */
export function waitForShare(key: string, permits: number, operate: Operate, since: number): Waiting {
  const wordIn = ({ isShared, isWantedAlone }: Standing, word: Word): Word => {
    if (isShared === true) {
      const ms = Math.min(SHORTEST_WORD_MS + systemClock.mono() - since, LONGEST_PLACE_WORD_MS);
      return { ms, enoughMs: ms / 2 };
    }
    return isWantedAlone === true ? { ...word, enoughMs: Math.min(word.enoughMs, LEFT_AGAIN_MS) } : word;
  };

  return {
    look: (word) =>
      operate(async (table) => {
        const seen = await table.survey(key, 'seeker');
        if (seen === undefined) return undefined;
        const remainingMs = closedMs(seen, Sharers.of(seen), permits, givesWayMs(since));
        if (remainingMs <= 0) return undefined;
        // Who wants the key alone is told of the last release. What it does then has to be looked for.
        const outlook = { ...seen, remainingMs, isUntold: seen.remainingMs <= 0 };
        const isClosed = seen.isShared === true && seen.isWantedAlone === true;
        // A key without an owner is merely kept.
        if (outlook.isUntold || isClosed || seen.owner === '') return outlook;
        const { ms, enoughMs } = wordIn(seen, word);
        const isSaid = seen.wantedMs >= enoughMs;
        if (!isSaid && !(await table.ask(key, seen, ms))) return undefined;
        // Nobody is told any more when that word has ended.
        return { ...outlook, remainingMs: Math.min(remainingMs, isSaid ? seen.wantedMs : ms) };
      }),
  };
}
