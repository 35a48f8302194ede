export { DatabaseModule } from './fencing.js';

export const KNEX = Symbol('knex');
