/* Names for docs/recipes/one-time-tasks.md. */
export * from './any.js';

export const seed = (): Promise<void> => Promise.resolve();
