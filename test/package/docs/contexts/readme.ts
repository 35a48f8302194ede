import { LockModule, memory } from 'nestjs-locked';
import { databaseModules, SnippetBase as BaseWithItems } from './cron-jobs.js';
import { id } from './home.js';

export { ConfigModule, ConfigService } from '@nestjs/config';
export { EventPattern, Payload } from '@nestjs/microservices';
export { Cron } from '@nestjs/schedule';
export { id, shipOrder } from './home.js';

/** The imports of the test module in which a snippet's methods run. */
export const imports = [...databaseModules, LockModule.forRoot({ backend: memory() })];

export class SnippetBase extends BaseWithItems {
  /** Stocks the item that the sale asks for. */
  async onModuleInit(): Promise<void> {
    await this.items.save({ id, stock: 1 });
  }
}

export const buildReport = (_id: number): Promise<string> => Promise.resolve('a report');
export const settleUntil = (_tick: Date): Promise<void> => Promise.resolve();
