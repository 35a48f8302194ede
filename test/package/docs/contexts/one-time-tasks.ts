/* Names for docs/recipes/one-time-tasks.md. */
export * from './any.js';
export { Cron } from '@nestjs/schedule';

export const seed = (): Promise<void> => Promise.resolve();
export const sendReport = (_day: string): Promise<void> => Promise.resolve();
