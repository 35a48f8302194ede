import { jest } from '@jest/globals';

export * from './any.js';
export type { EntityManager } from 'typeorm';

/** The snippets are written for Vitest, but run in Jest. */
export const vi = jest;
