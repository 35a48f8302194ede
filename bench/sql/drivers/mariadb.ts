import { type Connection, createConnection, createPool, type QueryValues } from 'mysql2';
import type { Database, DatabaseSettings } from './database.types.js';

export async function openMariadb({ url, connections }: DatabaseSettings): Promise<Database> {
  if (connections === 1) {
    const connection = createConnection(url);
    const run = createRunner(connection);
    await run({ name: 'connect', text: 'SELECT 1' });
    return {
      run,
      borrow: () => Promise.resolve({ run, release: () => undefined }),
      close: () => closeConnection(connection),
    };
  }
  const pool = createPool({ uri: url, connectionLimit: connections });
  return {
    run: createRunner(pool),
    borrow: () =>
      new Promise((resolve, reject) => {
        pool.getConnection((error, connection) => {
          if (error) reject(error);
          else resolve({ run: createRunner(connection), release: () => connection.release() });
        });
      }),
    close: () => closeConnection(pool),
  };
}

/** Uses the callback API, because the promise wrapper of mysql2 is slower than a plain promise. */
function createRunner(connection: Pick<Connection, 'execute'>): Database['run'] {
  return ({ text }, values = []) =>
    new Promise((resolve, reject) => {
      const settle = (error: Error | null, result: unknown): void => {
        if (error) reject(error);
        else resolve(result);
      };
      // mysql2 is faster without options.
      if (text.startsWith('SELECT'))
        connection.execute({ sql: text, values: values as QueryValues, rowsAsArray: true }, settle);
      else connection.execute(text, values as string[], settle);
    });
}

function closeConnection(connection: { end(done: (error: Error | null) => void): void }): Promise<void> {
  return new Promise((resolve, reject) => connection.end((error) => (error ? reject(error) : resolve())));
}
