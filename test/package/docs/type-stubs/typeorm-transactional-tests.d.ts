import type { DataSource } from 'typeorm';

export declare class TransactionalTestContext {
  constructor(dataSource: DataSource);
  start(): Promise<void>;
  finish(): Promise<void>;
}
