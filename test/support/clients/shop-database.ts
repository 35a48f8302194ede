import { closeSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import type { SqlServer } from '../servers/sql-server.js';
import { sqliteDriver } from './sqlite-engines.js';

/** The totals of a sale of one item, read directly from the database rather than through the sample app. */
export interface SaleTotals {
  readonly sold: number;
  readonly duplicates: number;
  readonly left: number;
}

/** Excludes the shop's lamps, and the item that the demo sells first to warm up its processes. */
const IS_ON_SALE = `sku LIKE 'sneaker-%'`;
const SELECT_TOTALS = `SELECT count(*) AS sold, count(*) - count(DISTINCT buyer) AS duplicates,
  (SELECT remaining FROM shop_stock WHERE ${IS_ON_SALE}) AS remaining FROM shop_orders WHERE ${IS_ON_SALE} AND status = 'paid'`;

/** The database in which a sale stores its orders. */
export class ShopDatabase {
  private constructor(
    readonly url: string,
    private readonly query: (sql: string) => Promise<Record<string, unknown>[]>,
  ) {}

  /** Uses an SQLite file in the given folder. */
  static inFolder(folder: string): ShopDatabase {
    const file = join(folder, 'shop.db');
    return new ShopDatabase(`sqlite:${file}`, async (sql) => {
      if (!isInWalMode(file)) throw new Error('The sale has not prepared its database yet.');
      const database = new (sqliteDriver())(file, { readonly: true });
      try {
        return database.prepare<[], Record<string, unknown>>(sql).all();
      } finally {
        database.close();
      }
    });
  }

  static onServer(server: SqlServer): ShopDatabase {
    return new ShopDatabase(server.adminUrl, (sql) => server.administer((query) => query(sql)));
  }

  async readTotals(): Promise<SaleTotals> {
    const [row = {}] = await this.query(SELECT_TOTALS);
    return { sold: Number(row['sold']), duplicates: Number(row['duplicates']), left: Number(row['remaining']) };
  }
}

/**
 * Checks whether the SQLite file is in WAL mode. A reader that connects earlier would keep the sale from enabling that
 * mode.
 */
function isInWalMode(file: string): boolean {
  const header = Buffer.alloc(20);
  const fd = openSync(file, 'r');
  readSync(fd, header);
  closeSync(fd);
  return header[18] === 2;
}
