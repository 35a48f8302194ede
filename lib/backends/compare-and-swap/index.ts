/**
 * Builds a backend from an adapter for any store that has compare-and-swap.
 *
 * @packageDocumentation
 */

export type {
  CompareAndSwapAdapter,
  ReadResult,
  StoredRecord,
  SwapApplied,
  SwapConflict,
  SwapRequest,
  SwapResult,
  SwapUnknown,
} from './adapter.js';
export { compareAndSwapBackend } from './compare-and-swap.backend.js';
export type { CompareAndSwapOptions } from './compare-and-swap.options.js';
