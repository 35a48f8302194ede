/* Names for the examples in the TSDoc of the main entry point, which docs/api/nestjs-locked.md shows. */
export * from './any.js';
export { ConfigModule, ConfigService } from '@nestjs/config';
export { Cron } from '@nestjs/schedule';

export interface Payment {
  readonly orderId: string;
}

/** Stands in for BullMQ's `Job`. */
export interface Job<Data> {
  readonly data: Data;
  moveToDelayed(timestamp: number): Promise<void>;
}

export const job: Job<Payment> = { data: { orderId: '7' }, moveToDelayed: () => Promise.resolve() };
export const updateTotal = (_id: string): Promise<void> => Promise.resolve();
export const followPrices = (_signal: AbortSignal): Promise<void> => Promise.resolve();

/** Stands in for the decorator of nestjs-cls, which Jest cannot import statically beside NestJS. */
export const Transactional = (): MethodDecorator => () => undefined;
