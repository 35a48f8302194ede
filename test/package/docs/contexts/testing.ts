import { jest } from '@jest/globals';

export * from './any.js';
export type { EntityManager } from 'typeorm';

/** The snippets are for Vitest, and run in Jest. */
export const vi = jest;
