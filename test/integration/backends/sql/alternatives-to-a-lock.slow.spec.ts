// Runs the SQL of docs/guides/do-i-need-a-lock.md on concurrent PostgreSQL connections.
import { randomUUID } from 'node:crypto';
import pg from 'pg';
import { readCodeBlocks } from '../../../support/manual.js';
import { type Server, startServer } from '../../../support/servers/start-server.js';
import { pollUntil } from '../../../support/timing/poll-until.js';

const PAGE = 'docs/guides/do-i-need-a-lock.md';
const SCHEMA = `alternatives_${randomUUID().replaceAll('-', '')}`;

/** Returns the statements of a transaction before and after the comment that stands for the application's code. */
async function readTransaction(heading: string): Promise<string[]> {
  const [transaction = ''] = await readCodeBlocks(PAGE, heading);
  return transaction.split(/^--.*$/m);
}

/** Runs several statements, and returns the rows of the last one. */
async function getLastRows(client: pg.Client, statements: string): Promise<unknown[] | undefined> {
  const results = [await client.query(statements)].flat();
  return results.at(-1)?.rows;
}

describe('the alternatives to a lock', () => {
  let server: Server;
  let clients: [pg.Client, pg.Client, pg.Client];

  beforeAll(async () => {
    server = await startServer('postgres');
    const create = () => new pg.Client({ connectionString: server.url, options: `-c search_path=${SCHEMA}` });
    clients = [create(), create(), create()];
    await Promise.all(clients.map((client) => client.connect()));
    await clients[0].query(`
      CREATE SCHEMA ${SCHEMA};
      CREATE TABLE bookings (seat text, customer int);
      CREATE TABLE item AS SELECT 7 AS id, 2 AS stock;
      CREATE TABLE emails AS SELECT generate_series(1, 2) AS id`);
  }, 120_000);
  beforeEach(() => clients[0].query('UPDATE item SET stock = 2'));
  afterEach(() => Promise.all(clients.map((client) => client.query('ROLLBACK'))));
  afterAll(async () => {
    await clients[0].query(`DROP SCHEMA ${SCHEMA} CASCADE`);
    await Promise.all(clients.map((client) => client.end()));
    await server.stop();
  });

  async function countChangedRows(statement: string): Promise<number> {
    const results = await Promise.all(clients.map((client) => client.query(statement)));
    return results.reduce((sum, { rowCount }) => sum + (rowCount ?? 0), 0);
  }

  it('a unique constraint books a seat once', async () => {
    const [constraint = '', insert = ''] = await readCodeBlocks(PAGE, 'A unique constraint');
    await clients[0].query(constraint);
    expect(await countChangedRows(insert)).toBe(1);
  });

  it('an atomic update sells only the stock', async () => {
    const [update = ''] = await readCodeBlocks(PAGE, 'An atomic update');
    expect(await countChangedRows(update)).toBe(2);
  });

  it('a row lock makes the second transaction wait, and then read the new stock', async () => {
    const [read = '', write = ''] = await readTransaction('A row lock');
    const [first, second, observer] = clients;
    expect(await getLastRows(first, read)).toEqual([{ stock: 2 }]);
    const waiting = getLastRows(second, read);
    const isBlocked = async () => (await observer.query('SELECT FROM pg_locks WHERE NOT granted')).rowCount !== 0;
    await pollUntil('the second transaction is blocked', isBlocked, 5_000);
    await first.query(write);
    expect(await waiting).toEqual([{ stock: 1 }]);
  });

  it('a queue gives each worker a different row, and returns the row of a worker that does not commit', async () => {
    const [take = '', commit = ''] = await readTransaction('A queue');
    const [first, second, third] = clients;
    expect(await getLastRows(first, take)).toEqual([{ id: 1 }]);
    await second.query("SET lock_timeout = '2s'");
    expect(await getLastRows(second, take)).toEqual([{ id: 2 }]);
    await second.query(commit);
    await first.query('ROLLBACK');
    expect(await getLastRows(third, take)).toEqual([{ id: 1 }]);
  });
});
