/* Imitations of the application code that the examples call, so that a spec can observe it, delay it or make it fail. */
import * as timers from 'node:timers/promises';
import { jest } from '@jest/globals';

/** How an example's file, which `importExample()` writes, imports this module. */
export const APPLICATION_CODE = '../../test/package/docs/application-code.js';

export const setTimeout = jest.fn<(ms: number) => Promise<unknown>>(timers.setTimeout);
export const buildReport = jest.fn((_id: unknown) => Promise.resolve('a report'));
export const shipOrder = jest.fn((_id: number) => Promise.resolve());
export const settleUntil = jest.fn((_tick: Date) => Promise.resolve());
export const uploadToCatalog = jest.fn((_item: object) => Promise.resolve());
