import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import type { Run } from '../../../sample-app/demos/transfer/run.js';
import { flashSale as npmStart, SALE_TIMEOUT_MS } from '../../support/processes/flash-sale.js';
import { startRedis } from '../../support/servers/redis-server.js';
import { firstInQuickRun } from '../../support/rounds.js';
import { startSqlServer } from '../../support/servers/sql-server.js';

const TRANSFERS = 200;

/** Starts each backend, and returns the demo's arguments for it. */
const BACKENDS = {
  sqlite: () => Promise.resolve({ args: [], stop: () => Promise.resolve() }),
  postgres: async () => {
    const server = await startSqlServer('postgres');
    const { adminUrl } = server;
    return { args: ['--lock', adminUrl, '--database', adminUrl], stop: () => server.stop() };
  },
  redis: async () => {
    const server = await startRedis();
    return { args: ['--lock', server.url], stop: () => server.stop() };
  },
};

describe('npm start -- transfer', () => {
  let folder: string;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'transfer-sample-spec-'));
  });

  afterAll(() => rm(folder, { recursive: true, force: true }));

  const runTransferDemo = (...args: string[]) => npmStart(folder, ['transfer', ...args]);

  it.each(firstInQuickRun(['sqlite', 'postgres', 'redis'] as const))(
    'preserves the total balance despite a pause and a kill with @Locked, but not without it: %s',
    async (name) => {
      const backend = await BACKENDS[name]();
      try {
        const { code, stdout, stderr } = await runTransferDemo(
          '--transfers',
          String(TRANSFERS),
          '--json',
          ...backend.args,
        );

        // On failure, the diff shows the demo's output.
        expect(code === 0 ? '' : stdout + stderr).toBe('');
        const [unlocked, locked] = (JSON.parse(stdout) as { runs: [Run, Run] }).runs;
        expect(unlocked).toMatchObject({ way: 'unlocked', staleWrite: 'written', before: 2_000_000 });
        expect(unlocked.after).not.toBe(unlocked.before);
        expect(locked).toMatchObject({ way: 'locked', staleWrite: 'refused', before: 2_000_000, after: 2_000_000 });
        expect(locked.failed).toBe(0);
        expect(locked.made + locked.declined + locked.cutOff).toBe(TRANSFERS);
        // At least the paused instance's transfer is interrupted.
        expect(locked.cutOff).toBeGreaterThan(0);
        expect(await readdir(folder)).toEqual([]);
      } finally {
        await backend.stop();
      }
    },
    // Longer than the demo's own timeout, so that a hanging demo fails with its output.
    SALE_TIMEOUT_MS + 60_000,
  );
});
