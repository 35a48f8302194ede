import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { type CacheRun, FRESH_MS } from '../../../sample-app/demos/cache/report.js';
import { flashSale as npmStart, SALE_TIMEOUT_MS } from '../../support/processes/flash-sale.js';
import { startRedis } from '../../support/servers/redis-server.js';
import { firstInQuickRun } from '../../support/rounds.js';
import { startSqlServer } from '../../support/servers/sql-server.js';

const REQUESTS = 500;

/** Starts each backend, and returns the demo's arguments for it. */
const BACKENDS = {
  sqlite: () => Promise.resolve({ args: [], stop: () => Promise.resolve() }),
  redis: async () => {
    const server = await startRedis();
    return { args: ['--lock', server.url], stop: () => server.stop() };
  },
  postgres: async () => {
    const server = await startSqlServer('postgres');
    return { args: ['--lock', server.adminUrl, '--database', server.adminUrl], stop: () => server.stop() };
  },
};

describe('npm start -- cache', () => {
  let folder: string;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'cache-sample-spec-'));
  });

  afterAll(() => rm(folder, { recursive: true, force: true }));

  const runCacheDemo = (...args: string[]) => npmStart(folder, ['cache', ...args]);

  it.each(firstInQuickRun(['sqlite', 'redis', 'postgres'] as const))(
    'loads an expired value once with refresh(), and many times without it: %s',
    async (name) => {
      const backend = await BACKENDS[name]();
      try {
        const { code, stdout, stderr } = await runCacheDemo('--requests', String(REQUESTS), '--json', ...backend.args);

        // On failure, the diff shows the demo's output.
        expect(code === 0 ? '' : stdout + stderr).toBe('');
        const [unlocked, locked] = (JSON.parse(stdout) as { runs: [CacheRun, CacheRun] }).runs;
        expect(unlocked).toMatchObject({ way: 'unlocked', requests: REQUESTS, errors: 0 });
        expect(locked).toMatchObject({ way: 'locked', requests: REQUESTS, errors: 0 });
        // The number of requests that arrive during the first load depends on the machine.
        expect(unlocked.loads).toBeGreaterThan(10 * locked.loads);
        // On a slow machine, the value expires again during the run, and each expiry allows one more load.
        expect(locked.loads).toBeLessThanOrEqual(1 + Math.floor(locked.elapsedMs / FRESH_MS));
        expect(await readdir(folder)).toEqual([]);
      } finally {
        await backend.stop();
      }
    },
    // Longer than the demo's own timeout, so that a hanging demo fails with its output.
    SALE_TIMEOUT_MS + 60_000,
  );
});
