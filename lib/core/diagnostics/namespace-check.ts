import { describeMissingValue } from '../contract/namespace.js';
import type { StrictMode } from './strict-mode.js';

/** The other missing values can be part of a name, as in 'dev-null'. */
const UNDEFINED = /(?<![a-zA-Z\d])undefined(?![a-zA-Z\d])/;

/** @throws LockUsageError if the namespace was built from an unset variable, and `strict` refuses that */
export function checkNamespace(namespace: string, strict: StrictMode | undefined): void {
  if (!UNDEFINED.test(namespace)) return;
  strict?.check('key-namespace-missing-value', describeMissingValue(namespace, 'undefined'));
}
