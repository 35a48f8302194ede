/* Lets the core ask whether another client, such as that of a cache, uses a database in which a backend keeps its locks. */

/** Returns the name of the client's database, without credentials, if the backend uses it too. */
type SharedDatabaseFinder = (clientOptions: object | undefined) => string | undefined;

/** A property, so that a tracing Proxy around the backend has it too. It holds an object, because a Proxy wraps functions. */
const FINDER = Symbol('sharedDatabaseFinder');

export function setSharedDatabaseFinder<Backend extends object>(backend: Backend, find: SharedDatabaseFinder): Backend {
  return Object.defineProperty(backend, FINDER, { value: { find } });
}

/** Returns `undefined` if the databases differ, or if the backend cannot tell. */
export function findSharedDatabase(backend: object, clientOptions: object | undefined): string | undefined {
  return (backend as { readonly [FINDER]?: { find: SharedDatabaseFinder } })[FINDER]?.find(clientOptions);
}
