import { intercept } from '../../../../core/util/intercept.js';

/**
 * Hands TypeORM's queries to a client of pg one at a time. Concurrent queries are normal for repositories, but pg has
 * deprecated them on one connection.
 *
 * @returns a function that removes the queue, and waits for the queries that it has accepted
 */
export function queueQueries(client: object): () => Promise<unknown> {
  let previous: Promise<unknown> = Promise.resolve();
  const remove = intercept(client, 'query', (args, send) => {
    // For a stream or a callback, pg returns no promise.
    if (typeof args[0] !== 'string' || typeof args.at(-1) === 'function') return send(...args);
    const result = previous.then(() => send(...args));
    previous = Promise.allSettled([result]);
    return result;
  });
  return () => {
    remove();
    return previous;
  };
}
