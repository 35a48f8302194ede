import { join } from 'node:path';
import type { OwnServer } from '../../support/servers/own-server.js';
import { startRedis } from '../../support/servers/redis-server.js';
import { ShopDatabase } from '../../support/clients/shop-database.js';
import type { SqlEngine } from '../../support/servers/sql-engines.js';
import { startSqlServer } from '../../support/servers/sql-server.js';
import { ZookeeperServer } from '../../support/servers/zookeeper-server.js';

/** Where a sale has its locks and its orders. */
export interface SaleStore {
  readonly lock: string;
  readonly database: ShopDatabase;
  /** Of the locks; none where they are in a file. */
  readonly server?: OwnServer;
}

export interface SaleStoreKind {
  readonly name: string;
  /** @param folder for what is in files */
  start(folder: string): Promise<SaleStore>;
}

const sql = (engine: SqlEngine, ordersToo: boolean): SaleStoreKind => ({
  name: ordersToo ? `${engine}, and its orders too` : engine,
  start: async (folder) => {
    const server = await startSqlServer(engine);
    return { lock: server.adminUrl, server, database: ordersToo ? ShopDatabase.on(server) : ShopDatabase.in(folder) };
  },
});

export const SALE_STORES: readonly SaleStoreKind[] = [
  sql('postgres', true),
  {
    name: 'redis',
    start: async (folder) => {
      const server = await startRedis();
      return { lock: server.url, server, database: ShopDatabase.in(folder) };
    },
  },
  sql('postgres', false),
  sql('mariadb', true),
  sql('mariadb', false),
  {
    name: 'sqlite',
    start: (folder) =>
      Promise.resolve({ lock: `sqlite:${join(folder, 'locks.db')}`, database: ShopDatabase.in(folder) }),
  },
  {
    name: 'zookeeper',
    start: async (folder) => {
      const server = await ZookeeperServer.start();
      return { lock: `${server.url}/shop?session=1s`, server, database: ShopDatabase.in(folder) };
    },
  },
];
