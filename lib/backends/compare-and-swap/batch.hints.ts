// The private additions to the adapter interface, for an adapter that combines many requests into one command, as
// MongoDB's does. Safety does not depend on them.

import type { SwapRequest } from './adapter.js';

/**
 * The key of a property of an adapter: whether its requests share commands under load. It is not a symbol, which a
 * tracing Proxy could not put into a string.
 */
export const SENDS_BATCHES = 'nestjs-locked:sends-batches';

/** A swap as an adapter with batches gets it. */
export interface HintedSwapRequest extends SwapRequest {
  /** Set if the swap neither renews nor ends a hold, so that another process may well have written the record last. */
  readonly isGuess?: boolean;
  /** Set if the swap only renews holds. Its reply is then useful even after the timeout. */
  readonly isRenewal?: boolean;
}
