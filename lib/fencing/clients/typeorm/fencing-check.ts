import type { QueryRunner } from 'typeorm';
import { quoteFenceTable } from '../../check/fence.options.js';
import { createFenceStatements } from '../../check/fence.statements.js';
import {
  buildMysqlRead,
  buildMysqlUpsert,
  buildPostgresUpsert,
  checkFences,
  type Row,
} from '../../check/fence.upsert.js';
import type { FencingToken } from '../../check/fencing-token.js';
import { raiseFences } from '../../check/raise-fences.js';
import type { Statement } from '../../check/statement.js';
import type { EngineAdapter } from './engine.adapter.js';
import type { FencedTransactionOptions } from './transaction.js';

/**
 * The fencing check of one transaction. It also sets the server-side timeouts that abort the transaction of a paused
 * process. Without them, its fence rows would stay locked and block every later holder.
 */
interface FencingCheck {
  readonly raise: (runner: QueryRunner, fences: readonly FencingToken[]) => Promise<unknown>;
  /** Restores session settings that would outlive the transaction. Runs before the connection returns to the pool. */
  readonly restore?: ((runner: QueryRunner) => Promise<void>) | undefined;
}

export function createFencingCheck(
  { engine, schema }: EngineAdapter,
  options: FencedTransactionOptions,
  timeoutMs: number,
): FencingCheck {
  if (engine === 'sqlite') return createSqliteCheck(options.table);
  const table = quoteFenceTable({ engine, schema, table: options.table });
  if (engine === 'postgres') {
    return {
      raise: (runner, fences) =>
        checkFences(fences, (batch) => queryRows(runner, buildPostgresUpsert(table, batch, timeoutMs))),
    };
  }
  // These timeouts are in whole seconds. The minimum here is 1, because 0 has a special meaning.
  const seconds = Math.max(1, Math.ceil(timeoutMs / 1000));
  if (engine === 'mariadb') return createMariadbCheck(table, seconds);
  return createMysqlCheck(table, options.mysqlIdleTimeout === true ? seconds : undefined);
}

/** SQLite has a single writer and no round trips, so it uses the statements of `guard()`. */
function createSqliteCheck(table: string | undefined): FencingCheck {
  const statements = createFenceStatements({ engine: 'sqlite', table });
  return {
    raise(runner, fences) {
      const run = async ({ sql, params }: Statement): Promise<number> =>
        (await runner.query(sql, [...params], true)).affected ?? 0;
      return raiseFences(fences, statements, run);
    },
  };
}

/** The first upsert also sets the idle timeout, which saves a round trip. */
function createMariadbCheck(table: string, seconds: number): FencingCheck {
  const setIdleTimeout = `SET @nestjs_locked_idle = @@idle_transaction_timeout; SET SESSION idle_transaction_timeout = ${seconds}`;
  return {
    raise: (runner, fences) =>
      checkFences(fences, async (batch) => {
        const upsert = `SET STATEMENT innodb_lock_wait_timeout = ${seconds} FOR ${buildMysqlUpsert(table, batch)}`;
        await runner.query(batch[0] === fences[0] ? `BEGIN NOT ATOMIC ${setIdleTimeout}; ${upsert}; END` : upsert);
        return await queryRows(runner, buildMysqlRead(table, batch));
      }),
    restore: (runner) => restoreIdleTimeout(runner, 'idle_transaction_timeout'),
  };
}

function createMysqlCheck(table: string, idleSeconds: number | undefined): FencingCheck {
  return {
    async raise(runner, fences) {
      if (idleSeconds !== undefined)
        await runner.query(`SET @nestjs_locked_idle = @@SESSION.wait_timeout, SESSION wait_timeout = ${idleSeconds}`);
      await checkFences(fences, async (batch) => {
        await runner.query(buildMysqlUpsert(table, batch));
        return await queryRows(runner, buildMysqlRead(table, batch));
      });
    },
    restore: idleSeconds === undefined ? undefined : (runner) => restoreIdleTimeout(runner, 'wait_timeout'),
  };
}

async function queryRows(runner: QueryRunner, sql: string): Promise<Row[]> {
  return (await runner.query(sql)) as Row[];
}

async function restoreIdleTimeout(runner: QueryRunner, setting: string): Promise<void> {
  const connection = (await runner.connect()) as { query(sql: string, done: () => void): unknown };
  // No need to await: a connection runs statements in order, so this one finishes before those of its next user.
  // Errors are ignored, because a closed connection has nothing to restore.
  connection.query(`SET SESSION ${setting} = @nestjs_locked_idle`, () => undefined);
}
