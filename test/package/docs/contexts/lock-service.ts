export * from './any.js';
export { EntityManager, Item } from './database-writes.js';
