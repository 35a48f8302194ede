/* Names for docs/guides/jobs/run-time.md. */
export * from './any.js';

export const settleUntil = (_tick: Date): Promise<void> => Promise.resolve();
