import type { LockUsageError } from './errors.js';

/** Marks the errors that report a transaction which its own callback has aborted, on SQL databases and on MongoDB. */
export const abortErrors = new WeakSet<LockUsageError>();
