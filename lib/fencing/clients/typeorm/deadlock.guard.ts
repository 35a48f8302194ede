// After a deadlock, MySQL and MariaDB roll the transaction back, and then commit each further statement by itself. This
// file keeps the remaining statements of a TypeORM transaction from reaching the server.

import { EventEmitter } from 'node:events';
import { intercept, type Method } from '../../../core/util/intercept.js';
import { getSql } from '../../transaction/statements/transaction-control.js';

/**
 * MySQL and MariaDB error numbers after which the server has rolled back the whole transaction and runs further
 * statements in autocommit mode: deadlock (1213), row changed since it was read (1020), and too many row locks (1206).
 */
const TRANSACTION_ENDING_ERRNOS = new Set<unknown>([1213, 1020, 1206]);
/** With `innodb_rollback_on_timeout`, this error ends the transaction too. */
const LOCK_WAIT_TIMEOUT = 1205;
const SERVER_STATUS_IN_TRANS = 1;

export function endsMysqlTransaction(error: unknown): boolean {
  return TRANSACTION_ENDING_ERRNOS.has(getErrno(error));
}

function getErrno(error: unknown): unknown {
  return (Object(error) as { readonly errno?: unknown }).errno;
}

/** Asks with an empty statement, because an error reply has no status flags. Resolves to `false` if that fails too. */
function isInTransaction(send: Method): Promise<boolean> {
  return new Promise((resolve) => {
    send('DO 0', (_error: unknown, { serverStatus = 0 } = {}) =>
      resolve((serverStatus & SERVER_STATUS_IN_TRANS) !== 0),
    );
  });
}

/**
 * Hands the statements of a MySQL or MariaDB connection to its driver one at a time, and fails those that follow a
 * deadlock or a similar error, except ROLLBACK. In the driver's own queue, they would run and commit.
 *
 * @returns a function that removes the guard, and waits for the statements that it has accepted
 */
export function guardAgainstDeadlock(connection: object): () => Promise<unknown> {
  let previous: Promise<unknown> = Promise.resolve();
  let deadlock: unknown;
  const record = async (error: unknown, send: Method): Promise<void> => {
    const hasEnded =
      getErrno(error) === LOCK_WAIT_TIMEOUT ? !(await isInTransaction(send)) : endsMysqlTransaction(error);
    if (hasEnded) deadlock ??= error;
  };

  const streamInTurn = (args: unknown[], send: Method): unknown => {
    // The caller needs the stream of rows immediately.
    const unsent = createStream(connection, args);
    const stream = unsent ?? send(...args);
    if (!(stream instanceof EventEmitter)) return stream;
    let failure: unknown;
    stream.on('error', (error: unknown) => (failure ??= error));
    const ended = waitForEnd(stream, connection);
    previous = previous
      .then(() => {
        if (deadlock) stream.emit('error', deadlock);
        else if (unsent) send(unsent);
      })
      .catch((error: unknown) => stream.emit('error', error))
      .then(() => ended)
      .then(() => record(failure, send));
    return stream;
  };

  const remove = intercept(connection, 'query', (args, send) => {
    const callback = args.at(-1) as Method;
    if (typeof callback !== 'function') return streamInTurn(args, send);
    const sendInTurn = (): Promise<unknown[]> =>
      new Promise((resolve) => {
        if (deadlock && !/^ROLLBACK\b/i.test(getSql(args[0]))) resolve([deadlock]);
        else send(...args.slice(0, -1), (...reply: unknown[]) => resolve(reply));
      });
    previous = previous
      .then(sendInTurn)
      .catch((error: unknown) => [error])
      .then(async (reply) => {
        await record(reply[0], send);
        callback(...reply);
      });
    return undefined;
  });

  return () => {
    remove();
    return Promise.allSettled([previous]);
  };
}

/** Creates a statement without sending it, as the pool of mysql2 does. The older `mysql` driver does not offer that. */
function createStream(connection: object, [sql, values]: unknown[]): unknown {
  if (sql instanceof EventEmitter) return sql;
  const { createQuery } = connection.constructor as { createQuery?: Method };
  return createQuery?.(sql, values, undefined, Reflect.get(connection, 'config'));
}

/** If the connection is lost, mysql2 reports that only on the connection. The stream's reader would wait forever. */
function waitForEnd(stream: NodeJS.EventEmitter, connection: object): Promise<void> {
  const source = connection instanceof EventEmitter ? connection : undefined;
  return new Promise((resolve) => {
    const fail = (error: unknown): unknown => stream.emit('error', error);

    const finish = (): void => {
      source?.off('error', fail).off('end', resolve);
      resolve();
    };

    source?.on('error', fail).on('end', resolve);
    stream.once('error', finish).once('end', finish);
  });
}
