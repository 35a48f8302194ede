import { hostname } from 'node:os';
import { Bank } from '../../support/cli/bank.js';
import { runCli } from '../../support/cli/cli-process.js';
import { Lockers } from '../../support/cli/lockers.js';
import { createLockTables } from '../../support/fixtures/sql.fixture.js';
import { LockFile } from '../../support/fixtures/sqlite-lock-file.js';
import { startRedis } from '../../support/servers/redis-server.js';
import { SqlServer } from '../../support/servers/sql-server.js';
import type { Server } from '../../support/servers/start-server.js';
import { stopAll } from '../../support/servers/start-together.js';
import { ZookeeperServer } from '../../support/servers/zookeeper-server.js';

const started: { stop(): Promise<void> }[] = [];

function track<T extends { stop(): Promise<void> }>(resource: T): T {
  started.push(resource);
  return resource;
}

async function startSql(engine: 'postgres' | 'mariadb'): Promise<Server> {
  const server = track(await SqlServer.start(engine));
  await createLockTables(server);
  return server;
}

const SERVERS: Record<string, () => Promise<Server>> = {
  Redis: async () => track(await startRedis()),
  PostgreSQL: () => startSql('postgres'),
  MariaDB: () => startSql('mariadb'),
  ZooKeeper: async () => track(await ZookeeperServer.start()),
  SQLite: async () => {
    const file = await LockFile.create();
    return track({ url: `sqlite:${file.path}`, stop: () => file.remove() });
  },
};

afterAll(() => stopAll(started));

it.concurrent.each(Object.keys(SERVERS))(
  'names the process and method that hang on %s with one command, and frees the key with another',
  async (name) => {
    const { url } = await SERVERS[name]!();
    const env = { LOCK_URL: url, LOCK_NAMESPACE: 'bank' };
    const [bank, lockers] = [track(await Bank.start(url)), new Lockers()];
    try {
      bank.send('withdraw', 'a');
      await bank.until('holds a');
      const other = await lockers.open(url, { namespace: 'bank' });
      await Lockers.untilVisible(other, 'account:a');

      const listed = await runCli(['list'], env);
      const row = ['bank:account:a', 'AccountsService.withdraw', hostname(), String(bank.pid), 'exclusive'];
      expect(listed).toMatchObject({ code: 0, stdout: expect.stringMatching(row.join(' +')) });

      const revoked = await runCli(['revoke', 'account:a', '--yes', '--wait', '1m'], env);
      expect(revoked).toMatchObject({ code: 0, stdout: expect.stringContaining('"bank:account:a" is free.') });
      await bank.until('forced a');
      expect(await other.tryAcquire('account:a')).toBeDefined();
    } finally {
      await stopAll([lockers, bank]);
    }
  },
  120_000,
);
