/**
 * A store that lets `@nestjs/locks` keep its locks in a backend of this package.
 *
 * @packageDocumentation
 */

export { LockedStore, type SourceRegistry } from './locked.store.js';
export type { Acquired } from './mark-locks.js';
