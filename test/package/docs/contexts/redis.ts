import type { Redis } from 'ioredis';

export * from './any.js';

export declare const client: Redis;
export declare const ca: string;
