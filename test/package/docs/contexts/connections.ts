export * from './any.js';
export { DataSource } from 'typeorm';
