import type { Pool } from 'pg';

export * from './any.js';

/** An imitation. test/integration/backends/sql/advisory-locks.slow.spec.ts runs the page on PostgreSQL. */
export const pool = {
  connect: () => Promise.resolve({ query: () => Promise.resolve({ rows: [] }), release: () => undefined }),
} as unknown as Pool;

export const ship = (_id: string): Promise<void> => Promise.resolve();
