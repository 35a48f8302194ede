import type { Db, MongoClient } from 'mongodb';
import type { Connection } from 'mongoose';

export * from './any.js';

export declare const client: MongoClient;
export declare const db: Db;
export declare const connection: Connection;
