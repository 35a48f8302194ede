import { LockKeyError } from '../contract/errors.js';
import type { KeyProblem } from '../keys/key-problem.js';
import { quote } from '../util/record-text.js';
import { warnOnce } from '../warnings/warn.js';
import { describeHowToAllow, type StrictMode } from './strict-mode.js';

/**
 * Refuses a key, or warns if `strict` allows its problem.
 *
 * @throws LockKeyError, so that a request or a message ends as it does for any other invalid key
 */
export function refuseKey(problem: KeyProblem, namespace: string, strict: StrictMode | undefined): void {
  const { id, description, key } = problem;

  if (strict?.refuses(id)) {
    const storeKey = namespace === '' ? key : `${namespace}:${key}`;
    throw new LockKeyError(`The key ${description} ${describeHowToAllow(id)}`, { key: storeKey });
  }

  warnAboutKey(problem);
}

/** Warns once for each kind of resource, which is the text before the first `:`. */
export function warnAboutKey({ id, description, key }: KeyProblem): void {
  warnOnce(id, () => `The key ${quote(key)} ${description}`, key.slice(0, key.indexOf(':') + 1));
}
