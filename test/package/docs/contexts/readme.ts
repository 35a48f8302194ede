export { ConfigModule, ConfigService } from '@nestjs/config';
export { EventPattern, Payload } from '@nestjs/microservices';
export { Cron } from '@nestjs/schedule';
export { id, shipOrder, SnippetBase } from './home.js';

export const buildReport = (_id: number): Promise<string> => Promise.resolve('a report');
export const settleUntil = (_tick: Date): Promise<void> => Promise.resolve();
