import { setMaxListeners } from 'node:events';

/**
 * Aborts `target` when `source` aborts. Unlike with `AbortSignal.any()`, the link can be removed. Node keeps that link
 * for as long as the source lives, and keeps a combined signal with a listener for ever.
 *
 * @returns a function that removes the link
 */
export function forwardAbort(source: AbortSignal | undefined, target: AbortController): () => void {
  const abort = (): void => target.abort(source?.reason);

  if (source?.aborted) abort();
  else if (source) {
    // Many calls may share one source.
    setMaxListeners(0, source);
    source.addEventListener('abort', abort);
  }

  return () => source?.removeEventListener('abort', abort);
}
