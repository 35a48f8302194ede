import { MessageChannel } from 'node:worker_threads';

let callbacks: Set<() => void> | undefined;

/**
 * Calls `callback` at the end of this turn of the event loop, when a port closes. Fake timers would postpone a
 * `setImmediate()`.
 *
 * @returns a function that cancels the call
 */
export function atEndOfTurn(callback: () => void): () => void {
  const ofThisTurn = (callbacks ??= startTurn());
  ofThisTurn.add(callback);
  return () => void ofThisTurn.delete(callback);
}

function startTurn(): Set<() => void> {
  const ofThisTurn = new Set<() => void>();
  const { port1 } = new MessageChannel();
  port1.once('close', () => {
    callbacks = undefined;
    for (const callback of ofThisTurn) callback();
  });
  port1.close();
  return ofThisTurn;
}
