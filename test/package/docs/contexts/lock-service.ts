export * from './any.js';
export { EntityManager, Item } from './transaction-checklist.js';
