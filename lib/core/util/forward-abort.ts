import { type Cancellation, onAbort, type StopSignal } from './cancellation.js';

/**
 * Aborts `target` when `source` aborts. Unlike with `AbortSignal.any()`, the link can be removed. Node keeps that link
 * for as long as the source lives, and keeps a combined signal with a listener for ever.
 *
 * @returns a function that removes the link
 */
export function forwardAbort(source: StopSignal | undefined, target: AbortController | Cancellation): () => void {
  if (!source) return () => undefined;
  return onAbort(source, () => target.abort(source.reason));
}
