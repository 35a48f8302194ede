// Validates the decorator options that the core does not know: `transaction`, `batch` and a `permits` function's result.

import { LockOptionsError } from '../../core/contract/errors.js';
import { MAX_PERMITS } from '../../core/contract/prepare.js';
import { convertCountText } from '../../core/contract/option-text.js';

/** The data source that `transaction: true` refers to. */
const DEFAULT_DATA_SOURCE = 'default';

export function parseTransactionOption(transaction: unknown): string | undefined {
  if (transaction === false) return undefined;
  if (transaction === true) return DEFAULT_DATA_SOURCE;
  if (typeof transaction === 'string' && transaction !== '') return transaction;
  throw new LockOptionsError('transaction', 'must be true, false, or the name of a data source.');
}

export function parseBatchOption(
  given: number,
  decorator: string,
  dataSource: string | undefined,
  once: unknown,
): number {
  const fail = (problem: string): never => {
    throw new LockOptionsError('batch', problem);
  };

  const batch = convertCountText(given) as number;
  if (decorator !== '@Locked') fail('is only for @Locked.');
  if (!Number.isSafeInteger(batch) || batch < 1) fail('must be a whole number of items, at least 1.');
  if (once !== undefined) fail('cannot be combined with `once`, because a job has no items. Remove one of them.');
  if (dataSource === undefined) fail('requires `transaction`, because a run that fails must leave nothing behind.');
  return batch;
}

export function parsePermits(given: unknown, label: string): number {
  const result = convertCountText(given);
  if (typeof result === 'number' && Number.isInteger(result) && result >= 1 && result <= MAX_PERMITS) return result;
  const got = typeof result === 'number' || result === undefined ? String(result) : `a value of type ${typeof result}`;
  throw new LockOptionsError(
    'permits',
    `of ${JSON.stringify(label)} must synchronously return a whole number from 1 to ${String(MAX_PERMITS)}, got ${got}.`,
  );
}
