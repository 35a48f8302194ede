import { fenceTableDdl } from 'nestjs-locked/fencing';
import { lockTableDdl, markTableDdl } from 'nestjs-locked/typeorm';
import { withSql } from '../../support/clients/with-sql.js';
import type { SqlServer } from '../../support/servers/sql-server.js';
import type { StoredSales } from './history.js';

/** Creates the tables of the sales and those of this package, for the least-privileged user. */
export async function createShopTables(server: SqlServer): Promise<void> {
  await server.createTable(lockTableDdl(server.engine), 'nestjs_locked');
  await server.createTable(markTableDdl(server.engine), 'nestjs_locked_marks');
  await server.createTable(fenceTableDdl(server.engine), 'nestjs_locked_fences');
  await server.createTable('CREATE TABLE item (id int PRIMARY KEY, sold int NOT NULL)', 'item');
  await server.createTable('CREATE TABLE sale (id varchar(36) PRIMARY KEY)', 'sale');
  await server.administer((query) => query('INSERT INTO item VALUES (1, 0)'));
}

export function readSales(url: string): Promise<StoredSales> {
  return withSql(url, async (query) => {
    const [item] = await query('SELECT sold FROM item');
    const sales = await query('SELECT id FROM sale');
    return { sold: Number(item?.['sold']), saleIds: sales.map(({ id }) => String(id)) };
  });
}
