import { fenceTableDdl } from 'nestjs-locked/fencing';
import { withSql } from '../../../test/support/clients/with-sql.js';
import { detectEngine } from '../drivers/database.js';
import type { Run } from './clients.js';

/** The product that all processes sell. */
export const BUSY_PRODUCT = 0;
export const INITIAL_STOCK = 1_000_000_000;

/** Creates the fence table, and the stock of the products 0 to `lastProduct`. */
export async function createTables(url: string, lastProduct: number): Promise<void> {
  await withSql(url, async (query) => {
    await query(fenceTableDdl(detectEngine(url)));
    await query('CREATE TABLE stock (id integer PRIMARY KEY, remaining integer NOT NULL)');
  });
  await addProducts(url, lastProduct + 1);
}

/** Adds products with the initial stock, and returns their IDs. */
export function addProducts(url: string, count: number): Promise<number[]> {
  return withSql(url, async (query) => {
    const [row] = await query('SELECT COALESCE(MAX(id) + 1, 0) AS id FROM stock');
    const ids = Array.from({ length: count }, (_, i) => Number(row?.['id']) + i);
    await query(`INSERT INTO stock VALUES ${ids.map((id) => `(${String(id)}, ${String(INITIAL_STOCK)})`).join(', ')}`);
    return ids;
  });
}

/** Returns a function that reads the stock of a product and writes it back decremented, which is unsafe without a lock. */
export function createDecrement(url: string, lockClause = ''): (run: Run, product: number) => Promise<void> {
  const [first, second] = detectEngine(url) === 'postgres' ? ['$1', '$2'] : ['?', '?'];
  const read = { name: 'read', text: `SELECT remaining FROM stock WHERE id = ${first} ${lockClause}` };
  const write = { name: 'write', text: `UPDATE stock SET remaining = ${first} WHERE id = ${second}` };
  return async (run, product) => {
    const result = (await run(read, [product])) as object[] | { rows: object[] };
    const [row] = Array.isArray(result) ? result : result.rows;
    if (!row) throw new Error(`The product ${String(product)} does not exist.`);
    await run(write, [Number(Object.values(row)[0]) - 1, product]);
  };
}

/** Throws if the stock of a product is not exactly the initial stock minus their sales. */
export async function assertStocks(url: string, soldProducts: readonly number[]): Promise<void> {
  const sold = new Map<unknown, number>();
  for (const product of soldProducts) sold.set(product, (sold.get(product) ?? 0) + 1);
  const rows = await withSql(url, (query) => query('SELECT id, remaining FROM stock'));
  const wrong = rows.filter(({ id, remaining }) => remaining !== INITIAL_STOCK - (sold.get(id) ?? 0));
  if (wrong.length > 0) throw new Error(`${String(wrong.length)} products have a wrong stock.`);
}
