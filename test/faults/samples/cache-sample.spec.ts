import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { type CacheRun, FRESH_MS } from '../../../sample-app/demos/cache/report.js';
import { flashSale as npmStart, SALE_BOUND_MS } from '../../support/processes/flash-sale.js';
import { startRedis } from '../../support/servers/redis-server.js';
import { some } from '../../support/rounds.js';
import { startSqlServer } from '../../support/servers/sql-server.js';

const REQUESTS = 500;

/** As options of the show. */
const STORES = {
  'throw-away files': () => Promise.resolve({ args: [], stop: () => Promise.resolve() }),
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

  const cache = (...args: string[]) => npmStart(folder, ['cache', ...args]);

  it.each(some(['throw-away files', 'redis', 'postgres'] as const))(
    'with refresh() one process loads the value that has expired, without it many do: stores in %s',
    async (name) => {
      const store = await STORES[name]();
      try {
        const { code, stdout, stderr } = await cache('--requests', String(REQUESTS), '--json', ...store.args);

        // A failure shows what happened.
        expect(code === 0 ? '' : stdout + stderr).toBe('');
        const [unlocked, locked] = (JSON.parse(stdout) as { runs: [CacheRun, CacheRun] }).runs;
        expect(unlocked).toMatchObject({ way: 'unlocked', requests: REQUESTS, errors: 0 });
        expect(locked).toMatchObject({ way: 'locked', requests: REQUESTS, errors: 0 });
        // How many come while the first one loads depends on the machine.
        expect(unlocked.loads).toBeGreaterThan(10 * locked.loads);
        // Once more for each time that the value expires again, on a slow machine.
        expect(locked.loads).toBeLessThanOrEqual(1 + Math.floor(locked.elapsedMs / FRESH_MS));
        expect(await readdir(folder)).toEqual([]);
      } finally {
        await store.stop();
      }
    },
    // Longer than the run may take: what it has said is shown then.
    SALE_BOUND_MS + 60_000,
  );
});
