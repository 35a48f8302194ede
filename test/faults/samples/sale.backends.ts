import { join } from 'node:path';
import type { DedicatedServer } from '../../support/servers/dedicated-server.js';
import { startRedis } from '../../support/servers/redis-server.js';
import { ShopDatabase } from '../../support/clients/shop-database.js';
import type { SqlEngine } from '../../support/servers/sql-engines.js';
import { startSqlServer } from '../../support/servers/sql-server.js';
import { ZookeeperServer } from '../../support/servers/zookeeper-server.js';

/** The lock backend and the order database of a sale. */
export interface SaleBackend {
  readonly lock: string;
  readonly database: ShopDatabase;
  /** The server of the lock backend. Absent for SQLite. */
  readonly server?: DedicatedServer;
}

export interface SaleBackendKind {
  readonly name: string;
  /** @param folder the folder for SQLite files */
  start(folder: string): Promise<SaleBackend>;
}

const createSqlKind = (engine: SqlEngine, includesOrders: boolean): SaleBackendKind => ({
  name: includesOrders ? `${engine}, shared with the orders` : engine,
  start: async (folder) => {
    const server = await startSqlServer(engine);
    return {
      lock: server.adminUrl,
      server,
      database: includesOrders ? ShopDatabase.onServer(server) : ShopDatabase.inFolder(folder),
    };
  },
});

export const SALE_BACKENDS: readonly SaleBackendKind[] = [
  createSqlKind('postgres', true),
  {
    name: 'redis',
    start: async (folder) => {
      const server = await startRedis();
      return { lock: server.url, server, database: ShopDatabase.inFolder(folder) };
    },
  },
  createSqlKind('postgres', false),
  createSqlKind('mariadb', true),
  createSqlKind('mariadb', false),
  {
    name: 'sqlite',
    start: (folder) =>
      Promise.resolve({ lock: `sqlite:${join(folder, 'locks.db')}`, database: ShopDatabase.inFolder(folder) }),
  },
  {
    name: 'zookeeper',
    start: async (folder) => {
      const server = await ZookeeperServer.start();
      return { lock: `${server.url}/shop?session=1s`, server, database: ShopDatabase.inFolder(folder) };
    },
  },
];
