import { warnAboutUnfilledTemplates } from '../../core/diagnostics/unfilled-template.js';
import { validateKeyFunctionResult } from '../../keys/index.js';

/**
 * Returns the keys that the key function of a decorator has built from `args`.
 *
 * @throws LockKeyError if they are invalid
 */
export function checkBuiltKeys(result: unknown, args: readonly unknown[]): string | readonly string[] {
  const keys = validateKeyFunctionResult(result, args);
  warnAboutUnfilledTemplates(keys);
  return keys;
}
