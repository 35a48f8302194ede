import type { Redis } from 'ioredis';

export * from './any.js';

export declare const ca: string;
export declare const url: string;
export declare const client: Redis;
