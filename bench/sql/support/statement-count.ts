import mysql from 'mysql2';
import pg from 'pg';

type Methods = Record<string, (...args: unknown[]) => unknown>;

/**
 * Starts counting the statements that this process sends, and returns a function that reads the count. It patches the
 * drivers' connections, so it also sees the statements of TypeORM, Knex and pools. Each statement, including COMMIT,
 * counts as one round trip. Preparing a statement, once per connection, is not counted.
 */
export function countStatements(): () => number {
  let count = 0;
  const patch = (prototype: object, name: string): void => {
    const methods = prototype as Methods;
    const original = methods[name];
    methods[name] = function (this: unknown, ...args: unknown[]): unknown {
      count++;
      return original?.apply(this, args);
    };
  };
  patch(pg.Client.prototype, 'query');
  const { Connection } = mysql as unknown as { readonly Connection: { readonly prototype: object } };
  for (const name of ['query', 'execute']) patch(Connection.prototype, name);
  return () => count;
}
