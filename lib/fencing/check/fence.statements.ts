// The statements of `guard()`, `resetFence()` and the fencing check on SQLite. They answer only through the number of
// affected rows, which is all that an `execute` function returns. Fenced transactions on SQL servers use
// fence.upsert.ts instead.

import { parseEngineName } from '../../sql-common/engine.js';
import { type FenceOptions, quoteFenceTable } from './fence.options.js';
import type { FencingToken } from './fencing-token.js';
import { castToBigInt, type Bind, type Statement, buildStatement, toHex } from './statement.js';

/** Builds the SQL for the fence table. A row that a statement updates stays locked until the transaction ends. */
export interface FenceStatements {
  /**
   * Stores the token in the key's row. Affects no row if the stored token is higher, the row belongs to another backend
   * kind, or the row is missing.
   */
  raise(fence: FencingToken): Statement;
  /** Affects the key's row only if it stores a higher token of the same backend kind. */
  detectStale(fence: FencingToken): Statement;
  /** Inserts the key's row with token 0, unless the row already exists. */
  insert(fence: FencingToken): Statement;
  /** Resets or inserts the key's row so that it accepts any token of this backend kind, and no other kind. */
  reset(resource: string, backend: string): Statement;
}

export function createFenceStatements(options: FenceOptions): FenceStatements {
  const engine = parseEngineName(options.engine);
  const { placeholder = engine === 'postgres' ? '$' : '?' } = options;
  const table = quoteFenceTable(options);
  const build = (buildSql: (bind: Bind) => string): Statement => buildStatement(placeholder, buildSql);
  const bindToken = (bind: Bind, value: bigint): string => castToBigInt(engine, bind(String(value)));
  const isMysql = engine === 'mysql' || engine === 'mariadb';
  // MySQL would store a key in the connection's character set, which may not be able to represent it.
  const bindKey = (bind: Bind, storeKey: string): string =>
    isMysql && /\P{ASCII}/u.test(storeKey) ? `UNHEX(${bind(toHex({ storeKey }))})` : bind(storeKey);
  const insertRow = ({ storeKey, backend }: Omit<FencingToken, 'token'>, bind: Bind): string =>
    `INSERT INTO ${table} (resource, backend, token, raised) VALUES (${bindKey(bind, storeKey)}, ${bind(backend)}, 0, 0)`;

  return {
    raise: (fence) =>
      build(
        (bind) =>
          `UPDATE ${table} SET token = ${bindToken(bind, fence.token)}, raised = raised + 1 ` +
          `WHERE resource = ${bindKey(bind, fence.storeKey)} AND backend = ${bind(fence.backend)} AND token <= ${bindToken(bind, fence.token)}`,
      ),
    detectStale: (fence) =>
      build(
        (bind) =>
          `UPDATE ${table} SET raised = raised + 1 ` +
          `WHERE resource = ${bindKey(bind, fence.storeKey)} AND backend = ${bind(fence.backend)} AND token > ${bindToken(bind, fence.token)}`,
      ),
    // INSERT IGNORE is avoided because it also suppresses errors other than duplicate keys.
    insert: (fence) =>
      build(
        (bind) =>
          insertRow(fence, bind) +
          (isMysql ? ' ON DUPLICATE KEY UPDATE resource = resource' : ' ON CONFLICT (resource) DO NOTHING'),
      ),
    reset: (storeKey, backend) =>
      build((bind) => {
        const set = `token = 0, raised = ${table}.raised + 1`;
        const insert = insertRow({ storeKey, backend }, bind);
        return isMysql
          ? `${insert} ON DUPLICATE KEY UPDATE backend = VALUES(backend), ${set}`
          : `${insert} ON CONFLICT (resource) DO UPDATE SET backend = excluded.backend, ${set}`;
      }),
  };
}
