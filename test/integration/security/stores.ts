import { SERVER_DATA } from '../../support/servers/in-memory.js';
import { leftovers } from '../../support/clients/leftovers.js';
import { startRedis } from '../../support/servers/redis-server.js';
import { LOCKER } from '../../support/servers/sql-accounts.js';
import { ZookeeperAdmin } from '../../support/clients/zookeeper-admin.js';
import { fourLetters } from '../../support/servers/zookeeper-kind.js';
import { ZookeeperServer } from '../../support/servers/zookeeper-server.js';
import { LockFile } from '../../support/stages/sqlite.lock-file.js';
import { SqlStage } from '../../support/stages/sql.stage.js';

/** A store of one spec's own under its URL, and what it says of itself behind the backends' back. */
export interface OwnStore {
  readonly url: string;
  /** What holds and waits have left: keys, rows with an owner, nodes of holders. Token floors are kept on purpose. */
  residue(): Promise<number>;
  /** Connections of those who lock. */
  connections(): Promise<number>;
  /** The number of entries behind the holder in the key's queue. Always 0 on SQLite, which has no queue. */
  queueLength(key: string): Promise<number>;
  stop(): Promise<void>;
}

export const STORES = {
  sqlite: async () => {
    const file = await LockFile.make({ within: SERVER_DATA });
    return {
      url: `sqlite:${file.path}`,
      residue: async () => file.count('owner IS NOT NULL'),
      connections: async () => 0,
      queueLength: async () => 0,
      stop: () => file.remove(),
    };
  },
  redis: async () => {
    const server = await startRedis();
    const clients = (): Promise<string> => server.administer(async (admin) => String(await admin.client('LIST')));
    return {
      url: server.url,
      residue: async () => (await leftovers(server)).length,
      connections: async () => (await clients()).split('\n').filter((line) => line.includes('user=locker')).length,
      queueLength: (key) => server.administer((admin) => admin.zcard(`nestjs-locked:queue{lock:${key}}`)),
      stop: () => server.stop(),
    };
  },
  postgres: () =>
    sqlStore('postgres', `SELECT count(*) AS n FROM pg_stat_activity WHERE usename = '${LOCKER.username}'`),
  mariadb: () =>
    sqlStore('mariadb', `SELECT count(*) AS n FROM information_schema.processlist WHERE user = '${LOCKER.username}'`),
  zookeeper: async () => {
    const server = await ZookeeperServer.start();
    const admin = await ZookeeperAdmin.connect(server.address);
    return {
      url: `${server.url}?session=4s`,
      // Each session has one node of its own, as long as it lives.
      residue: async () => {
        const nodes = (await admin.tree('/locks')).filter((path) => path.split('/').length > 3);
        return nodes.filter((path) => !path.startsWith('/locks/%sessions/')).length;
      },
      // The administrator's own, and the one that asks.
      connections: async () => (await fourLetters(server.port, 'cons')).trim().split('\n').length - 2,
      queueLength: async (key) => Math.max(0, (await admin.children(`/locks/${key}`)).length - 1),
      stop: async () => {
        await admin.close();
        await server.stop();
      },
    };
  },
} satisfies Record<string, () => Promise<OwnStore>>;

export type StoreName = keyof typeof STORES;

export const STORE_NAMES = Object.keys(STORES) as StoreName[];

async function sqlStore(engine: 'postgres' | 'mariadb', sessions: string): Promise<OwnStore> {
  const stage = await SqlStage.start(engine);
  return {
    url: stage.server.url,
    residue: () => stage.count('owner IS NOT NULL'),
    connections: async () => Number((await stage.sql(sessions))[0]?.['n']),
    // The column holds `holder|first waiter|second waiter|`.
    queueLength: async (key) => Math.max(0, String((await stage.row(key))['owner']).split('|').length - 2),
    stop: () => stage.stop(),
  };
}
