// Finds out when a stream or generator from a locked method has ended, and ends it early if its lease or client is gone.

import { finished, type Readable } from 'node:stream';
import { captureContext } from '../../core/async-context/root-context.js';
import { LockLostError } from '../../core/contract/errors.js';
import { setHolderState } from '../../core/lease/lost-holder.js';
import { onAbort, type StopSignal } from '../../core/util/cancellation.js';
import type { LeaseOrSet } from '../metadata/lock.rule.js';
import { destroyWhenAbandoned } from './abandoned-stream.js';
import { getStream, isAsyncGenerator, isStreamedByNest } from './result.kind.js';

/** The events that end a streamed result early and release its lock. */
export interface StreamingOptions {
  /** Whether losing the lease ends the stream or subscription. */
  readonly stopsWhenLost: boolean;
  /** Aborts when the HTTP response that receives the result is closed. */
  readonly disconnectSignal?: StopSignal | undefined;
  /** Ends a subscription's wait for the lock. */
  readonly waitSignal?: StopSignal | undefined;
}

/**
 * Returns a promise that resolves when a streamed result is no longer being read, or `undefined` if there is nothing to
 * wait for.
 */
export function waitUntilConsumed(
  result: unknown,
  held: LeaseOrSet,
  { stopsWhenLost, disconnectSignal }: StreamingOptions,
): Promise<void> | undefined {
  const stream = getStream(result);
  if (stream) return waitForStreamEnd(stream, stopsWhenLost ? held : undefined, disconnectSignal);
  // The end of an async iterable or web Response is only known when NestJS sends it: NestJS stops reading when the
  // response closes.
  if (!disconnectSignal || held.signal.aborted || !isStreamedByNest(result)) return undefined;
  const runInContext = captureContext();
  return new Promise((resolve) => {
    const end = (): void => {
      resolve();
    };

    onAbort(disconnectSignal, () => {
      if (!isAsyncGenerator(result)) end();
      // The generator may still be running. `return()` is queued and only settles after the current step.
      else runInContext(() => result.return(undefined)).then(end, end);
    });
  });
}

/**
 * Binds a generator to the current async context. A generator's body runs in the context of its reader, so nested locks
 * would otherwise not see the lease that is already held.
 */
export function bindToContext(generator: AsyncGenerator): AsyncIterableIterator<unknown> {
  const runInContext = captureContext();
  return {
    next: (...args: [] | [unknown]) => runInContext(() => generator.next(...args)),
    return: (value: unknown) => runInContext(() => generator.return(value)),
    throw: (error: unknown) => runInContext(() => generator.throw(error)),
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}

/** Resolves when the stream has ended. Destroys the stream if the lease is lost or the client disconnects. */
function waitForStreamEnd(
  stream: Readable,
  held: LeaseOrSet | undefined,
  disconnectSignal: StopSignal | undefined,
): Promise<void> {
  return new Promise((resolve) => {
    const cleanup = [
      destroyWhenAbandoned(stream),
      held && stopWhenLost(held, (reason) => stream.destroy(reason)),
      disconnectSignal && onAbort(disconnectSignal, () => stream.destroy()),
    ];
    finished(stream, { writable: false }, () => {
      for (const removeListener of cleanup) removeListener?.();
      resolve();
    });
  });
}

/**
 * Calls `stop` when the lease's signal aborts. `stop` ends the locked call, but a promise in its Observable or stream
 * may keep running, so the holder of a lost lease is recorded as `abandoned`.
 *
 * @returns a function that stops watching. A reentrant call may end long before the lease that owns the signal.
 */
export function stopWhenLost(held: LeaseOrSet, stop: (reason: Error) => void): () => void {
  const { signal } = held;

  return onAbort(signal, () => {
    const reason = signal.reason as Error;
    // The signal also asks a job or a leader to stop, whose lease stays valid.
    if (reason instanceof LockLostError) setHolderState(held, 'abandoned');
    stop(reason);
  });
}
