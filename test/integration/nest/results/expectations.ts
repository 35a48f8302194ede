// What the library promises for a cell. The first rule that applies decides.
import { type Cell, followsResult, isLockedMethod, isNodeStream } from './cells.js';
import type { ManualEntry } from './manual-entry.js';

/** The method with the cell's lock, or the job that has called it. */
export type Culprit = 'the lock' | 'the job';

export type Expectation =
  | { readonly verdict: 'safe' }
  | { readonly verdict: 'warned'; readonly id: string; readonly about: readonly Culprit[] }
  | { readonly verdict: 'documented'; readonly where: ManualEntry };

const SAFE: Expectation = { verdict: 'safe' };
const UNFINISHED = { verdict: 'warned', id: 'module-unfinished-result', about: ['the lock'] } satisfies Expectation;
const LATE: Expectation = { verdict: 'warned', id: 'module-late-subscription', about: ['the lock'] };

const NEVER_SUBSCRIBED: Expectation = {
  verdict: 'documented',
  where: { phrase: '`@OnEvent` and BullMQ never subscribe' },
};

const inRow = (...rowWords: string[]): Expectation => ({ verdict: 'documented', where: { rowWords } });

export function getExpectation(cell: Cell): Expectation {
  const { result, lock, caller } = cell;
  const { kind } = result;
  const isObservable = kind === 'Observable' || kind === 'Observable of Promises';

  // Every lock covers what its method awaits.
  if (kind === 'Promise' || kind === 'pipeline(res)') return SAFE;

  // The result does not show this work.
  if (kind === 'listener') return inRow('a listener');
  if (kind === 'stream in an object') return inRow('a stream inside an object');

  // Only a lock on the handler knows the response.
  if (kind === 'pipe(res)' || kind === 'sendFile()') {
    return lock.isOnHandler ? UNFINISHED : inRow(isLockedMethod(cell) ? "service's" : "handler's", `\`${kind}\``);
  }

  // A job that passes on the result of another lock returns unfinished work too.
  if (caller.role === 'job' && !lock.isOnHandler) {
    const isCoveredByLock = isLockedMethod(cell) && isObservable;
    return { ...UNFINISHED, about: isCoveredByLock ? ['the job'] : ['the lock', 'the job'] };
  }

  // using(), once() and jobs wait only for a Promise.
  if (!followsResult(cell)) return UNFINISHED;

  if (isObservable) return expectObservable(cell);
  if (isNodeStream(result)) return SAFE;

  // The lock of an HTTP handler lasts until NestJS has sent the response.
  const isSentAsResponse = lock.isOnHandler && caller.role === 'HTTP client';
  if (isSentAsResponse && (kind === 'web stream' || kind === 'async generator')) return SAFE;

  return UNFINISHED;
}

/** A decorator covers an Observable if the caller subscribes at once. */
function expectObservable({ result, caller }: Cell): Expectation {
  if (caller.role === 'listener') return NEVER_SUBSCRIBED;
  if (result.kind === 'Observable of Promises') return UNFINISHED;
  // A method that declares an Observable does not run before the subscription.
  return caller.role === 'late subscriber' && result.form !== 'declares Observable' ? LATE : SAFE;
}
