export * from './any.js';
export { DataSource } from 'typeorm';

export declare const ca: string;
