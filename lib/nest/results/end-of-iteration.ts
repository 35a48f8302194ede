import timers from 'node:timers';
import { MessageChannel } from 'node:worker_threads';

/** Read once, so that fake timers that a test installs later do not replace it. */
const { setImmediate } = timers;

let callbacks: Set<() => void> | undefined;

/**
 * Calls `callback` at the end of this iteration of the event loop. It closes a MessagePort and waits for its 'close'
 * event, because fake timers would postpone a `setImmediate()`. Only Bun uses that instead: the ports of Bun 1.3 emit
 * no 'close'.
 *
 * @returns a function that cancels the call
 */
export function atEndOfIteration(callback: () => void): () => void {
  const scheduled = (callbacks ??= scheduleCallbacks());
  scheduled.add(callback);
  return () => void scheduled.delete(callback);
}

function scheduleCallbacks(): Set<() => void> {
  const scheduled = new Set<() => void>();

  const runAll = (): void => {
    callbacks = undefined;
    for (const callback of scheduled) callback();
  };

  if ('bun' in process.versions) setImmediate(runAll);
  else new MessageChannel().port1.once('close', runAll).close();
  return scheduled;
}
