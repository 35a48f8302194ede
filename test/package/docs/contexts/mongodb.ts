import type { Db, MongoClient } from 'mongodb';
import type { Connection, Model } from 'mongoose';
import type { Lease } from 'nestjs-locked';

export * from './any.js';

export declare const client: MongoClient;
export declare const db: Db;
export declare const connection: Connection;
export declare const lease: Lease;
export declare const stockModel: Model<{ sku: string; remaining: number; fence?: number }>;
export declare const orderModel: Model<{ sku: string }>;

export class Account {
  accountId!: number;
  balance!: number;
}
