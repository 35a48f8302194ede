import { closeSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import type { SqlServer } from '../servers/sql-server.js';
import { sqliteDriver } from './sqlite-engines.js';

/** What the database of a sale of one item says, read past the sample. */
export interface Books {
  readonly sold: number;
  readonly duplicates: number;
  readonly left: number;
}

/** The sample sells another item first, to warm up its processes. */
const OF_THE_SALE = `sku NOT LIKE 'warm-up-%'`;
const BOOKS = `SELECT count(*) AS sold, count(*) - count(DISTINCT buyer) AS duplicates,
  (SELECT remaining FROM flash_sale_stock WHERE ${OF_THE_SALE}) AS remaining FROM flash_sale_orders WHERE ${OF_THE_SALE}`;

/** Where a sale writes its orders. */
export class ShopDatabase {
  private constructor(
    readonly url: string,
    private readonly ask: (sql: string) => Promise<Record<string, unknown>[]>,
  ) {}

  /** A file in this folder. */
  static in(folder: string): ShopDatabase {
    const file = join(folder, 'shop.db');
    return new ShopDatabase(`sqlite:${file}`, async (sql) => {
      if (!isPrepared(file)) throw new Error('The sale has not prepared its database yet.');
      const database = new (sqliteDriver())(file, { readonly: true });
      try {
        return database.prepare<[], Record<string, unknown>>(sql).all();
      } finally {
        database.close();
      }
    });
  }

  static on(server: SqlServer): ShopDatabase {
    return new ShopDatabase(server.adminUrl, (sql) => server.administer((query) => query(sql)));
  }

  async books(): Promise<Books> {
    const [row = {}] = await this.ask(BOOKS);
    return { sold: Number(row['sold']), duplicates: Number(row['duplicates']), left: Number(row['remaining']) };
  }
}

/** Whether a file of SQLite has its write-ahead log: a reader would keep the sale from giving it one. */
function isPrepared(file: string): boolean {
  const header = Buffer.alloc(20);
  const fd = openSync(file, 'r');
  readSync(fd, header);
  closeSync(fd);
  return header[18] === 2;
}
