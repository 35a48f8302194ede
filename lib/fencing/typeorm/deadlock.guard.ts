import { EventEmitter } from 'node:events';
import { intercept, type Method } from '../intercept.js';
import { getSql } from '../transaction-control.js';

/**
 * MySQL and MariaDB error numbers after which the server has rolled back the whole transaction and runs further
 * statements in autocommit mode: deadlock (1213), row changed since it was read (1020), and too many row locks (1206).
 */
const TRANSACTION_ENDING_ERRNOS = new Set<unknown>([1213, 1020, 1206]);

export function endsMysqlTransaction(error: unknown): boolean {
  return TRANSACTION_ENDING_ERRNOS.has((Object(error) as { readonly errno?: unknown }).errno);
}

/**
 * Hands the statements of a MySQL or MariaDB connection to its driver one at a time, and fails those that follow a
 * deadlock, except ROLLBACK. In the driver's own queue, they would run and commit.
 *
 * @returns a function that removes the guard
 */
export function guardAgainstDeadlock(connection: object): () => void {
  let previous: Promise<unknown> = Promise.resolve();
  let deadlock: unknown;
  const record = (error: unknown): void => {
    if (endsMysqlTransaction(error)) deadlock ??= error;
  };
  return intercept(connection, 'query', (args, send) => {
    const callback = args.at(-1) as Method;
    if (typeof callback !== 'function') {
      // The caller needs the driver's stream of rows immediately.
      const stream = send(...args);
      if (!(stream instanceof EventEmitter)) return stream;
      stream.on('error', record);
      previous = Promise.all([previous, waitForEnd([stream, connection])]);
      return stream;
    }
    const sendInTurn = (): Promise<unknown[]> =>
      new Promise((resolve) => {
        if (deadlock && !/^ROLLBACK\b/i.test(getSql(args[0]))) resolve([deadlock]);
        else send(...args.slice(0, -1), (...reply: unknown[]) => resolve(reply));
      });
    previous = previous
      .then(sendInTurn)
      .catch((error: unknown) => [error])
      .then((reply) => {
        record(reply[0]);
        callback(...reply);
      });
    return undefined;
  });
}

/** If the connection is lost, mysql2 reports that only on the connection, and not on its stream. */
function waitForEnd(sources: readonly object[]): Promise<void> {
  const emitters = sources.filter((source) => source instanceof EventEmitter);
  return new Promise((resolve) => {
    const finish = (): void => {
      for (const emitter of emitters) emitter.off('error', finish).off('end', finish);
      resolve();
    };
    for (const emitter of emitters) emitter.on('error', finish).on('end', finish);
  });
}
