import { listLeftoverKeys } from '../clients/leftover-keys.js';
import { ZookeeperAdmin } from '../clients/zookeeper-admin.js';
import { SqlFixture } from '../fixtures/sql.fixture.js';
import { LockFile } from '../fixtures/sqlite-lock-file.js';
import { SERVER_DATA } from '../servers/in-memory.js';
import { startRedis } from '../servers/redis-server.js';
import { LOCKER } from '../servers/sql-accounts.js';
import { sendFourLetterCommand } from '../servers/zookeeper-definition.js';
import { ZookeeperServer } from '../servers/zookeeper-server.js';
import { HAS_GENEROUS_TIMEOUTS } from '../timing/spec-timeouts.js';

/** A server or file that belongs to one spec. Its methods inspect it directly, without going through a backend. */
export interface DedicatedBackend {
  readonly url: string;
  /**
   * Counts the keys, rows with an owner, or znodes that holders and waiters left. Token floors stay on purpose and do
   * not count.
   */
  countLeftovers(): Promise<number>;
  /** Counts the connections of lock clients. */
  countConnections(): Promise<number>;
  /** The number of entries behind the holder in the key's queue. Always 0 on SQLite, which has no queue. */
  queueLength(key: string): Promise<number>;
  stop(): Promise<void>;
}

export const DEDICATED_BACKENDS = {
  sqlite: async () => {
    const file = await LockFile.create({ parentFolder: SERVER_DATA });
    return {
      url: `sqlite:${file.path}`,
      countLeftovers: async () => file.count('owner IS NOT NULL'),
      countConnections: async () => 0,
      queueLength: async () => 0,
      stop: () => file.remove(),
    };
  },
  redis: async () => {
    const server = await startRedis();
    const listClients = (): Promise<string> => server.administer(async (admin) => String(await admin.client('LIST')));
    return {
      url: server.url,
      countLeftovers: async () => (await listLeftoverKeys(server)).length,
      countConnections: async () =>
        (await listClients()).split('\n').filter((line) => line.includes('user=locker')).length,
      queueLength: (key) => server.administer((admin) => admin.zcard(`nestjs-locked:queue{lock:${key}}`)),
      stop: () => server.stop(),
    };
  },
  postgres: () =>
    startSqlServer('postgres', `SELECT count(*) AS n FROM pg_stat_activity WHERE usename = '${LOCKER.username}'`),
  mariadb: () =>
    startSqlServer(
      'mariadb',
      `SELECT count(*) AS n FROM information_schema.processlist WHERE user = '${LOCKER.username}'`,
    ),
  zookeeper: async () => {
    const server = await ZookeeperServer.start();
    const admin = await ZookeeperAdmin.connect(server.address);
    return {
      url: `${server.url}?session=${HAS_GENEROUS_TIMEOUTS ? '30s' : '4s'}`,
      // Each live session has a znode of its own, which is not a leftover.
      countLeftovers: async () => {
        const nodes = (await admin.tree('/locks')).filter((path) => path.split('/').length > 3);
        // ZooKeeper never deletes a mark, so the slots and pages of the heartbeats stay and are reused.
        return nodes.filter((path) => !/^\/locks\/(%sessions\/|%marks\/nestjs-locked#(heartbeat|page\.))/.test(path))
          .length;
      },
      // Subtract the admin client's connection and the one that sends `cons`.
      countConnections: async () => (await sendFourLetterCommand(server.port, 'cons')).trim().split('\n').length - 2,
      queueLength: async (key) => Math.max(0, (await admin.children(`/locks/${key}`)).length - 1),
      stop: async () => {
        await admin.close();
        await server.stop();
      },
    };
  },
} satisfies Record<string, () => Promise<DedicatedBackend>>;

export type DedicatedBackendName = keyof typeof DEDICATED_BACKENDS;

export const DEDICATED_BACKEND_NAMES = Object.keys(DEDICATED_BACKENDS) as DedicatedBackendName[];

async function startSqlServer(engine: 'postgres' | 'mariadb', countSessionsSql: string): Promise<DedicatedBackend> {
  const fixture = await SqlFixture.start(engine);
  return {
    url: fixture.server.url,
    countLeftovers: () => fixture.count('owner IS NOT NULL'),
    countConnections: async () => Number((await fixture.sql(countSessionsSql))[0]?.['n']),
    // The column holds `holder|first waiter|second waiter|`.
    queueLength: async (key) => Math.max(0, String((await fixture.row(key))['owner']).split('|').length - 2),
    stop: () => fixture.stop(),
  };
}
