/* Names for docs/recipes/run-time-jobs.md. */
export * from './any.js';

export const settleUntil = (_tick: Date): Promise<void> => Promise.resolve();
