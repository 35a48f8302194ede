import { findAndFreeHungLock } from '../../support/cli/free-hung-lock.js';
import { createLockTables } from '../../support/fixtures/sql.fixture.js';
import { LockFile } from '../../support/fixtures/sqlite-lock-file.js';
import { firstInQuickRun } from '../../support/rounds.js';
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

it.concurrent.each(firstInQuickRun(Object.keys(SERVERS)))(
  'names the process and method that hang on %s with one command, and frees the key with another',
  async (name) => {
    const { url } = await SERVERS[name]!();
    await expect(findAndFreeHungLock(url)).resolves.toBeUndefined();
  },
  120_000,
);
