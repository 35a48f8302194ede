import { createRequire } from 'node:module';
import { jest } from '@jest/globals';

/**
 * Imports `@nestjs/platform-fastify`. Its middleware plugin calls `require()` on an ES module, which Jest supports only
 * from Node 24.9. This function imports that module first, and lets `require()` return it. Nothing is imitated.
 */
export async function loadFastify(): Promise<typeof import('@nestjs/platform-fastify')> {
  const middie = createRequire(import.meta.url).resolve('@fastify/middie');
  const path = createRequire(middie).resolve('path-to-regexp');
  const pathToRegexp: unknown = await import(path);
  jest.doMock(path, () => pathToRegexp);
  return await import('@nestjs/platform-fastify');
}
