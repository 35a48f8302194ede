import { join } from 'node:path';
import { sqlite } from '../../../lib/backends/sql/sqlite/index.js';
import { Locker } from '../../../lib/core/index.js';
import { createLockTables } from '../../support/fixtures/sql.fixture.js';
import { runNode } from '../../support/processes/run-node.js';
import { firstInQuickRun } from '../../support/rounds.js';
import { startRedis } from '../../support/servers/redis-server.js';
import { SlowDisk } from '../../support/servers/slow-disk.js';
import { startSqlServer } from '../../support/servers/sql-server.js';
import { ZookeeperServer } from '../../support/servers/zookeeper-server.js';
import { ALL_WRITES, describeCrashes, expectDurable } from './crash-rules.js';

describe('a crash on a slow disk (imitated)', () => {
  describe.each(['postgres', 'mariadb'] as const)('%s', (engine) => {
    describeCrashes(async (environment) => {
      const server = await startSqlServer(engine, { syncs: true, environment });
      await createLockTables(server);
      return { server, url: server.url };
    }, firstInQuickRun(ALL_WRITES));
  });

  describe('postgres with synchronous_commit=off', () => {
    describeCrashes(async (environment) => {
      const config = { synchronous_commit: 'off' };
      const server = await startSqlServer('postgres', { syncs: true, environment, config });
      await createLockTables(server);
      return { server, url: server.url };
    }, firstInQuickRun(ALL_WRITES));
  });

  describe('redis with appendfsync always', () => {
    describeCrashes(async (environment) => {
      const server = await startRedis({ config: { appendfsync: 'always' }, environment });
      return { server, url: server.url };
    }, firstInQuickRun(ALL_WRITES));
  });

  describe('zookeeper', () => {
    // A lock lasts as long as its session, so there is no renewal to store.
    const writes = ALL_WRITES.filter((write) => write !== 'renewal');
    describeCrashes(async (environment) => {
      const server = await ZookeeperServer.start({ forceSync: 'yes' }, undefined, environment);
      // The session must outlast the restart, or the holder gives up its lock.
      return { server, url: `${server.url}?session=60s` };
    }, firstInQuickRun(writes));
  });

  describe("sqlite with synchronous: 'full'", () => {
    it.each(firstInQuickRun(ALL_WRITES))('keeps a confirmed %s', async (write) => {
      const disk = await SlowDisk.create();
      const file = join(disk.folder, 'locks.db');
      const rival = new Locker(sqlite({ file }));
      try {
        const args = ['test/faults/durability/sqlite.child.mjs', file, write, 'order'];
        const result = await disk.whileSlow(() => runNode(args, { env: { ...process.env, ...disk.environment } }));
        expect(result).toEqual({ code: null, output: expect.stringMatching(/^[\d.]+$/) });
        await expectDurable(write, rival, 'order', Number(result.output));
      } finally {
        await rival.close({ drain: 0 });
        await disk.stop();
      }
    });
  });
});
