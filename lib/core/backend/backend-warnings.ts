import { LockOptionsError } from '../contract/errors.js';
import { warn } from '../util/warn.js';
import type { WarningId } from '../util/warning-catalogue.js';

export type OnWarning = (id: WarningId, message: string) => void;

/** The user's function gets only the message, because a logger would print further arguments. */
export function parseOnWarning(option: ((message: string) => void) | undefined): OnWarning {
  if (option !== undefined && typeof option !== 'function')
    throw new LockOptionsError('onWarning', 'must be a function.');
  return (id, message) => (option ? option(message) : warn(id, message));
}
