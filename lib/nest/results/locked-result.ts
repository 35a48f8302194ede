import { AsyncLocalStorage } from 'node:async_hooks';
import { finished, type Readable } from 'node:stream';
import { from, Observable, Subject, takeUntil } from 'rxjs';
import type { LeaseOrSet } from '../invocation/lock.rule.js';
import { isAsyncGenerator, isObservableResult, isStreamedByNest, getStream } from './result.kind.js';

/** Does `work` under the lock; settles with its result when the lock is given back. */
export type RunUnderLock = (work: (held: LeaseOrSet) => unknown, signal?: AbortSignal) => Promise<unknown>;

/** What may end the lock on a result that is read later. */
interface Reading {
  /** Whether a lost lease ends it. */
  readonly stopsWhenLost: boolean;
  /** Of the HTTP client who gets the result: aborts when its response is closed. */
  readonly client?: AbortSignal | undefined;
}

/**
 * For methods that return a Promise. A stream is handed out at once and keeps the lock until it has ended, and an
 * Observable takes the lock again for each subscription.
 */
export function lockPromise(underLock: RunUnderLock, work: () => unknown, reading: Reading): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const whole = underLock((held) =>
      // No `async`: each promise has its price, and this is on the way of every call.
      Promise.resolve(work()).then((result) => {
        if (isObservableResult(result)) return lockObservable(underLock, () => result, reading);
        const read = untilRead(result, held, reading);
        if (!read) return result;
        resolve(isAsyncGenerator(result) ? withContext(result) : result);
        return read.then(() => result);
      }),
    );
    whole.then(resolve, reject);
  });
}

const DONE = Symbol('done');

interface Subscription extends Reading {
  /** The Observable may stand for a method at work: unless it has shown a value, unsubscribing does not end it. */
  readonly mayBeWork?: boolean;
}

/**
 * For methods that return an Observable: each subscription takes the lock, and keeps it until completion, error or
 * unsubscription.
 */
export function lockObservable(
  underLock: RunUnderLock,
  source: () => unknown,
  { stopsWhenLost, client, mayBeWork = false }: Subscription,
): Observable<unknown> {
  return new Observable((subscriber) => {
    const left = new AbortController();
    subscriber.add(() => {
      left.abort(new Error('The subscriber has left.'));
    });
    const work = (held: LeaseOrSet) =>
      new Promise((resolve, reject) => {
        const readings: Promise<void>[] = [];
        const stop = new Subject<void>();
        let completed = false;
        let stopped = false;
        const done = () => {
          resolve(DONE);
        };
        const stopSource = () => {
          stopped = true;
          stop.next();
        };
        // The subscriber may have left while the grant was under way.
        if (subscriber.closed) {
          done();
          return;
        }
        const result = source();
        let isWork = mayBeWork || !isObservableResult(result);
        const observable = isObservableResult(result) ? result : from(Promise.resolve(result));
        // Before it is subscribed to: a source that emits at once must hear at once that nobody listens any more.
        subscriber.add(() => {
          if (isWork) return;
          stopSource();
          if (!completed) done();
        });
        if (stopsWhenLost) {
          const forget = onAbort(held.signal, (reason) => {
            stopSource();
            reject(reason);
          });
          subscriber.add(forget);
        }
        observable.pipe(takeUntil(stop)).subscribe({
          next(value) {
            isWork = false;
            if (subscriber.closed) {
              getStream(value)?.destroy();
              stopSource();
              done();
              return;
            }
            const read = untilRead(value, held, { stopsWhenLost, client });
            if (read) readings.push(read);
            subscriber.next(value);
          },
          error: reject,
          complete() {
            if (stopped) return;
            completed = true;
            if (readings.length === 0) {
              done();
            } else {
              // Whoever reads them waits for this first.
              subscriber.complete();
              void Promise.all(readings).then(done);
            }
          },
        });
      });
    // An error at once would come before the caller has its subscription.
    const whole = (async () => await underLock(work, left.signal))();
    whole.then(
      (answer) => {
        // What onBusy answers instead.
        if (answer !== DONE && answer !== undefined) subscriber.next(answer);
        subscriber.complete();
      },
      (error: unknown) => {
        subscriber.error(error);
      },
    );
  });
}

/** Settles when nobody reads the result any more. `undefined`: it is complete already. */
function untilRead(result: unknown, held: LeaseOrSet, { stopsWhenLost, client }: Reading): Promise<void> | undefined {
  const stream = getStream(result);
  if (stream) return ended(stream, stopsWhenLost ? held.signal : undefined, client);
  // Nobody but NestJS is known to read these, and it reads no more when the response is closed.
  if (!client || held.signal.aborted || !isStreamedByNest(result)) return undefined;
  const inside = AsyncLocalStorage.snapshot();
  return new Promise((resolve) => {
    const end = (): void => {
      resolve();
    };
    onAbort(client, () => {
      if (!isAsyncGenerator(result)) end();
      // Its body may still be at work: this is answered behind that.
      else inside(() => result.return(undefined)).then(end, end);
    });
  });
}

/** The body of a generator runs where it is read. So its locks would not know of the one that it stands under. */
function withContext(generator: AsyncGenerator): AsyncIterableIterator<unknown> {
  const inside = AsyncLocalStorage.snapshot();
  return {
    next: (...given: [] | [unknown]) => inside(() => generator.next(...given)),
    return: (value: unknown) => inside(() => generator.return(value)),
    throw: (error: unknown) => inside(() => generator.throw(error)),
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}

/** Settles when nobody reads from the stream any more. A lost lease destroys it, and so does a client who has left. */
function ended(stream: Readable, lost: AbortSignal | undefined, client: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const forget = [
      lost && onAbort(lost, (reason) => stream.destroy(reason)),
      client && onAbort(client, () => stream.destroy()),
    ];
    finished(stream, { writable: false }, () => {
      for (const one of forget) one?.();
      resolve();
    });
  });
}

/** @returns takes the listener off again: work that joined a lease may end long before it */
function onAbort(signal: AbortSignal, act: (reason: Error) => void): () => void {
  const aborted = () => {
    act(signal.reason as Error);
  };
  if (signal.aborted) aborted();
  else signal.addEventListener('abort', aborted);
  return () => {
    signal.removeEventListener('abort', aborted);
  };
}
